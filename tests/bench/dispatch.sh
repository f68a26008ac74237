# shellcheck shell=bash
# Builds and starts the benchmark that the arguments of `./dev bench` select.
# ./dev sources this file, and provides its functions and package lists.
# shellcheck disable=SC2154  # ./dev assigns those variables

run_benchmark() {
  need "${packages_build[@]}"
  export DOVETAIL_TIMED=1
  if [[ ${1:-} == --bounds ]]; then
    need "${packages_test[@]}" "${packages_full[@]}"
    build_as_packaged process_programs
    package_js
    need_js_tools tests/js
    run_tests release 1 -L '^timed$' "${@:2}"
    python3 tests/tally.py "${reports[@]}"
    return
  fi
  if [[ ${1:-} == --all ]]; then
    need chromium etcd-server iproute2 linux-perf python3-redis redis-server \
      redis-tools valgrind
    package_js
    need_js_tools tests/js
    build_as_packaged dovetail_python \
      dovetail_slow_disk region_load dovetail-{count,fleet,users} \
      dovetail-{edge,repair,ring,swim}-table
    python3 -B tests/bench/publish.py --bin build/release/bin "${@:2}" </dev/null
    return
  fi
  if [[ ${1:-} == --count ]]; then
    need valgrind
    configure_and_build release dovetail-count
    python3 tests/bench/count.py --bin build/release/bin "${@:2}" </dev/null
    return
  fi
  if [[ ${1:-} == --python ]]; then
    need python3-redis
    build_as_packaged dovetail_python
    # The system's interpreter has the modules of the system's packages.
    /usr/bin/python3 -B tests/bindings/bench.py --bin build/release/bin "${@:2}"
    return
  fi
  if [[ ${1:-} == --queries || ${1:-} == --users ]]; then
    build_as_packaged dovetail_python dovetail-users
    python3 -B "tests/bindings/${1#--}_bench.py" --bin build/release/bin "${@:2}"
    return
  fi
  if [[ ${1:-} == --http ]]; then
    command -v etcd >/dev/null || need etcd-server
    build_as_packaged
    python3 -B tests/bench/http_port.py --bin build/release/bin "${@:2}" </dev/null
    return
  fi
  if [[ ${1:-} == --browser ]]; then
    need chromium
    package_js
    need_js_tools tests/js
    build_as_packaged dovetail_python
    python3 -B tests/bindings/js_test.py --bin build/release/bin Benchmark
    return
  fi
  if [[ ${1:-} == --remote-bootstrap ]]; then
    build_as_packaged
    python3 tests/bench/remote_bootstrap.py --bin build/release/bin "${@:2}" \
      </dev/null
    return
  fi
  local script=tests/demo/bench.py
  if [[ ${1:-} == --curve ]]; then
    script=tests/bench/curve.py
    shift
  elif [[ ${1:-} == --cluster-size ]]; then
    script=tests/bench/cluster_size.py
    shift
  elif [[ ${1:-} == --disk ]]; then
    script=tests/bench/disk.py
    shift
  elif [[ ${1:-} == --quorums ]]; then
    script=tests/bench/cold_quorums.py
    shift
  elif [[ ${1:-} == --beside && ${2:-} == kvrocks ]]; then
    script=tests/bench/disk.py
    set -- --kvrocks "${@:3}"
  elif [[ ${1:-} == --beside ]]; then
    script=tests/bench/beside.py
    case ${2:-} in
      redis) command -v redis-server >/dev/null || need redis-server ;;
      etcd) command -v etcd >/dev/null || need etcd-server ;;
    esac
  fi
  [[ $script != tests/bench/disk.py ]] || need redis-tools
  build_as_packaged dovetail_slow_disk dovetail-tables
  python3 "$script" --bin build/release/bin "$@" </dev/null
}
