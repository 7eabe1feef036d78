{{ include "fettle.object" (dict "root" . "id" "hardware-service" "comment" (list
  "Keeps new pods off a node whose hardware needs service, such as a failed fan or a flapping port. Running pods stay.")) }}
