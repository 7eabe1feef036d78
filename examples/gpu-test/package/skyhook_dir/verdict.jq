# Reduces the report of dcgmi diag to one line that starts with "passed", "failed" or "not tested". $status is the exit status of
# dcgmi. The IDs, severities and categories of errors are those of dcgm_errors.h.

# The text of an error has the key "warnings" in the Deployment tests of DCGM 3.3. Earlier versions have only a text.
def errors:
  [.. | objects | ((.warning, .warnings, (.warnings | arrays | .[]) | strings) as $text | .text = $text),
    (select(has("error_id") and (has("warning") or has("warnings") | not)) | .text = "error \(.error_id)")];

# DCGM files every failed CUDA call under software, so only CUDA's text shows the cause.
def names_hardware: test("uncorrectable (ECC|NVLink|memory) error|ECC_UNCORRECTABLE|double-bit ECC error|illegal (memory access|instruction)"
  + "|misaligned address|hardware stack error|unspecified launch failure|launch timed out|CUBLAS_STATUS_EXECUTION_FAILED"
  + "|GPU is lost|fallen off the bus|requires (a )?reset|corrupt InfoROM|row remappings are pending|retired pages? ha|pending page retirements"; "i");
def names_setup: test("cuInit|out of memory|ALLOC_FAILED|allocate|driver version|version mismatch|not.(yet )?initialized|initialization error"
  + "|no CUDA-capable|busy or unavailable|already in use|not.supported|unsupported|not permitted|no kernel image|ARCH_MISMATCH|PTX|stub library"
  + "|forward compatibility|invalid (argument|device)|peer mapping resources|MPS ");

# Severity 2 is "isolate". Error 24 has it too, but is a bad library. The others are memory limits, link errors and recovery actions.
def must_isolate: (.error_severity == 2 and .error_id != 24) or (.error_id | IN(range(118; 122), range(125; 129), 132));
def is_failed_call: .error_id | IN(51, 54, 64, 65);
def is_software: .error_category | IN(3, 4, 6, 7, 8, 16);
# Severity 5 is "configuration", such as a power limit.
def is_setting: .error_severity == 5;
# DCGM demands all lanes of a model, although some hosts have fewer by design. The check gpu-pci covers the width.
def is_link_width: .error_id == 46 or (.text | test("running at PCI link width"));

def error_blames_gpu($under_load):
  if must_isolate or (.text | names_hardware) then true
  elif is_failed_call or (has("error_severity") | not) then $under_load and (.text | names_setup | not)
  else is_software or is_setting | not
  end;

# The statuses mean that dcgmi was stopped.
def blames_gpu:
  (.active and ($status | IN(124, 137, 203, 245) | not)) as $under_load
  | if .errors == [] then $under_load else any(.errors[]; error_blames_gpu($under_load)) end;

# Some errors come with the status Warn: an exceeded SRAM threshold, and a missing CUDA library (22).
def failed_results: [.. | objects | select(.status == "Fail" or (.status == "Warn" and any(errors[]; must_isolate or .error_id == 22)))];
def excuse_link_width:
  if failed_results | errors | . != [] and all(.[]; is_link_width)
  then walk(if type == "object" and .status == "Fail" then .status = "Pass" else . end) | .excused = true
  else . end;
def describe: map("\(.name): \(.errors | map(.text) | unique | join(" "))") | join("; ");

# The tests of the category Deployment put no load on a GPU, and pass even if all others are skipped.
[.. | objects | .test_categories[]? | (.category != "Deployment") as $active | .tests[]? | objects | .active = $active | excuse_link_width] as $tests
| [$tests[] | select(failed_results != []) | {name, active, errors: (failed_results | errors | map(select(is_link_width | not)))}] as $failures
| [.. | objects | .runtime_error | strings] as $errors
| ([$tests[] | .active as $active | .results[]? | objects | select((.entity_group // "GPU") == "GPU")
    | {$active, status, id: (.entity_id // .gpu_id // .gpu_ids | tostring)} | select($active or (.id | test("^[0-9]{1,3}$")))]
    | group_by(.id)) as $gpus
| (if $status == 226 and any($tests[]; .excused) then "passed except for the link width" else "passed" end) as $passed
| if any($failures[]; blames_gpu) then "failed: \($failures | map(select(blames_gpu)) | describe)"
  elif any($errors[]; names_hardware) then "failed: \($errors | join(" "))"
  elif $failures != [] then "not tested: \($failures | describe)"
  elif $errors != [] then "not tested: \($errors[0])"
  elif $gpus == [] then "not tested: the report has no hardware test"
  elif all($gpus[]; any(.[]; .active and (.status | IN("Pass", "Warn")))) then $passed
  else "not tested: all hardware tests of a GPU were skipped"
  end
# The message of a failed step keeps only the last 400 or so bytes of its output.
| .[:300]
| gsub("[[:cntrl:]]"; " ")
