# The release archives. Build them with "make release", which provides VERSION and the files in bin/.
version: 2
project_name: sequitur
dist: bin/dist

snapshot:
  version_template: "{{ .Env.VERSION }}"

builds:
  - &program
    id: kvnode
    binary: kvnode
    main: ./cmd/kvnode
    targets: [linux_amd64_v1, linux_arm64_v8.0, darwin_amd64_v1, darwin_arm64_v8.0, windows_amd64_v1]
    flags: [-trimpath]
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"
  - {<<: *program, id: simulate, binary: simulate, main: ./cmd/simulate}
  - {<<: *program, id: judge, binary: judge, main: ./cmd/judge}
  # On Windows, try can neither start databases nor map the memory of simulated programs.
  - <<: *program
    id: try
    binary: try
    main: ./cmd/try
    targets: [linux_amd64_v1, linux_arm64_v8.0, darwin_amd64_v1, darwin_arm64_v8.0]

archives:
  - wrap_in_directory: true
    allow_different_binary_count: true
    format_overrides:
      - {goos: windows, formats: [zip]}
    builds_info: {owner: root, group: root}
    files:
      - {src: "*.md", info: &reproducible {owner: root, group: root, mtime: "{{ .CommitDate }}"}}
      - {src: LICENSE, info: *reproducible}
      - {src: NOTICE, info: *reproducible}
      - {src: bin/THIRD_PARTY_LICENSES, strip_parent: true, info: *reproducible}
      - {src: docs, info: *reproducible}
      - {src: "deploy/*.{yaml,json}", info: *reproducible}
      - {src: deploy/chart, info: *reproducible}
      - {src: deploy/proxies, info: *reproducible}
      - {src: deploy/systemd, info: *reproducible}
      - {src: httpnode/openapi.yaml, info: *reproducible}
      - {src: netsim/program/found/README.md, info: *reproducible}
      - {src: client/*/README.md, info: *reproducible}

checksum:
  name_template: SHA256SUMS
  extra_files:
    - glob: bin/packages/*
