# internal/test/arch enforces the architecture. The depguard and forbidigo rules here repeat a part of it.
# Run the linter with "make lint", which installs the pinned version into bin/.
version: "2"

run:
  build-tags: [docker] # the container tests

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unused

  settings:
    depguard:
      rules:
        core:
          files: ["**/core/**.go", "!$test"]
          deny:
            - {pkg: github.com/sequitur-kv/sequitur/netsim, desc: the core must not depend on the code that runs it}
            - {pkg: github.com/sequitur-kv/sequitur/httpnode, desc: the core must not depend on the code that runs it}
            - {pkg: github.com/sequitur-kv/sequitur/checker, desc: the core must not depend on the checker}
            - {pkg: github.com/sequitur-kv/sequitur/internal, desc: the core must not depend on the code that runs it}
        standalone:
          files: ["**/netsim/*.go", "**/checker/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/sequitur-kv/sequitur/internal/base/outbox, github.com/sequitur-kv/sequitur/checker/internal]
          deny:
            - {pkg: github.com/sequitur-kv/sequitur, desc: netsim and checker must not depend on the store}
        pure:
          files: ["**/core/**.go", "**/netsim/*.go", "**/checker/*.go", "!$test"]
          deny:
            - {pkg: context, desc: pure code does not block and cannot be canceled}
            - {pkg: crypto/rand, desc: randomness must come from a seed}
            - {pkg: math/rand$, desc: use a seeded generator of math/rand/v2}
            - {pkg: net$, desc: pure code does no IO}
            - {pkg: net/http, desc: pure code does no IO}
            - {pkg: os, desc: pure code does no IO}
            - {pkg: reflect, desc: it iterates over maps in random order}
            - {pkg: runtime$, desc: pure code does not depend on where it runs}
            - {pkg: sync, desc: pure code is single-threaded}
            - {pkg: unsafe, desc: memory layouts differ between platforms}
        portable:
          files: ["**/internal/kvsim/**.go", "**/cmd/simulate/**.go"]
          deny:
            - {pkg: github.com/sequitur-kv/sequitur/httpnode, desc: the simulator must compile for WebAssembly}
            - {pkg: net/http, desc: the simulator must compile for WebAssembly}
            - {pkg: github.com/cockroachdb/pebble, desc: the simulator must compile for WebAssembly}
        shell:
          files: ["**/httpnode/**.go", "**/cmd/kvnode/**.go"]
          deny:
            - {pkg: github.com/sequitur-kv/sequitur/netsim, desc: production code must not depend on the simulator}
            - {pkg: github.com/sequitur-kv/sequitur/internal/kvsim, desc: production code must not depend on the simulator}
            - {pkg: github.com/sequitur-kv/sequitur/checker, desc: production code must not depend on the checker}
        everywhere:
          files: ["$all"]
          deny:
            - {pkg: io/ioutil, desc: deprecated; use io and os}
            - {pkg: log$, desc: use log/slog}
            - {pkg: math/rand$, desc: use math/rand/v2}

    errcheck:
      exclude-functions:
        - (net/http.ResponseWriter).Write
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*net/http.Server).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln

    exhaustive:
      default-signifies-exhaustive: true

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|After|Tick|Sleep|NewTimer|NewTicker|AfterFunc)$
          pkg: ^time$
          msg: pure code must receive the time as an input
        - pattern: ^maps\.(All|Keys|Values|DeleteFunc|EqualFunc)$
          pkg: ^maps$
          msg: it iterates in random order; keep a sorted slice of the keys
        - pattern: ^fmt\.(Print|Printf|Println)$
          pkg: ^fmt$
          msg: write to an io.Writer from the caller
        - pattern: ^print(ln)?$
          msg: write to an io.Writer from the caller

    nolintlint:
      require-explanation: true
      require-specific: true

    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: errorf
        - name: exported
          arguments: [disableStutteringCheck]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration
        - name: var-naming

    staticcheck:
      checks: [all, -ST1000, -ST1003, -QF1001, -QF1008]

  exclusions:
    rules:
      - path: _test\.go$
        linters: [exhaustive]
      # Clocks, map iteration and printing are forbidden only in pure code.
      - path-except: ^(core|netsim|checker)/
        linters: [forbidigo]
      # Tests, commands and the code that runs real programs are not pure.
      - path: (_test\.go$|^netsim/(netsimtest|lab/command|program|serve|internal/bugs/report)/)
        linters: [forbidigo]

formatters:
  enable:
    - gofmt
    - gci
  settings:
    gci:
      sections: [standard, default, prefix(github.com/sequitur-kv/sequitur)]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
