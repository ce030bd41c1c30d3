name: Bug report
description: Something does not work as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Report vulnerabilities privately instead. SECURITY.md explains how.
  - type: textarea
    id: happened
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: program
    attributes:
      label: How can we reproduce it?
      description: A small program is best. Add the commands that start the scheduler and the workers, if you use them.
      render: cpp
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Log
      description: >-
        The output of your program, the scheduler and the workers. Set PENSTOCK_LOG_LEVEL=debug to get more.
        Remove secrets, such as the value of PENSTOCK_TOKEN or the content of an access file.
      render: text
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `penstock-scheduler --version` or the commit.
    validations:
      required: true
  - type: input
    id: system
    attributes:
      label: System and compiler
      placeholder: Debian 12, g++ 12.2
    validations:
      required: true
