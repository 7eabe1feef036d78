package v1alpha1

// ChartSpecAnnotation is on the policies and rules of the Helm chart. It has the spec that the values gave, as JSON.
const ChartSpecAnnotation = "fettle.dev/chart-spec"
