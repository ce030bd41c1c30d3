# shellcheck shell=bash
# Runs named stages, and prints their results and times. The script that includes this file sets $script to its own path.
stage_names=()
declare -A stage_purposes stage_commands

# stage NAME PURPOSE COMMAND declares a stage. The command is one line for bash. Its status is 77 if it has skipped a part.
stage() {
  stage_names+=("$1")
  stage_purposes[$1]=$2
  stage_commands[$1]=$3
}

# A script may replace this function. Its time counts for the stage whose name it gets.
before_stage() { :; }

# A script may replace this function too. It returns false if the stage should run, and otherwise prints why it need not.
reason_to_skip() { false; }

# list_stages TABLE prints each stage with its entry in the table of that name.
list_stages() {
  local name
  local -n entries=$1
  for name in "${stage_names[@]}"; do printf '%-18s %s\n' "$name" "${entries[$name]}"; done
}

stage_row() { printf '%-18s %-7s %4d:%02d\n' "$1" "$2" $(($3 / 60)) $(($3 % 60)); }

# read_arguments [--help | --list | NAME...] exits unless all arguments are names of stages.
read_arguments() {
  local name
  case ${1:-} in
    --list) list_stages stage_commands; exit ;;
    -h | --help) sed -n '1d; /^#/!q; s/^# \{0,1\}//p' "${script:?}"; echo; list_stages stage_purposes; exit ;;
  esac
  for name in "$@"; do
    [[ -n $name && -n ${stage_commands[$name]:-} ]] && continue
    echo "There is no stage '$name'. Choose from: ${stage_names[*]}" >&2
    exit 2
  done
}

# run_stages [NAME...] runs the named stages, or all. A failure does not stop the later stages. It ends with a table and the
# reasons for skipped stages, and fails unless all other stages have passed.
run_stages() {
  local name result status began reason rows=() reasons=() total=passed
  [ $# != 0 ] || set -- "${stage_names[@]}"
  # Without this trap, Ctrl-C would end only the stage if its program catches the signal.
  trap 'exit 130' INT
  for name in "$@"; do
    echo "==> stage $name: ${stage_purposes[$name]}"
    began=$SECONDS status=0
    before_stage "$name"
    if reason=$(reason_to_skip "$name"); then
      status=skipped reasons+=("The stage $name has NOT run: $reason")
    else
      bash -euo pipefail -c "${stage_commands[$name]}" || status=$?
    fi
    case $status in
      0) result=passed ;;
      skipped) result=skipped ;;
      77) result=partial total=${total/passed/partial} ;;
      *) result=FAILED total=FAILED ;;
    esac
    rows+=("$(stage_row "$name" $result $((SECONDS - began)))")
    echo "==> stage ${rows[-1]}"
  done
  printf '\n%-18s %-7s %7s\n' stage result min:s
  printf '%s\n' "${rows[@]}"
  stage_row total "$total" $SECONDS
  [ ${#reasons[@]} = 0 ] || printf '%s\n' "" "${reasons[@]}"
  [ "$total" = passed ]
}
