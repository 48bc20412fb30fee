name: Report a problem, or a first run on your hardware
description: Something went wrong, or you checked failover on real Pis and it worked.
body:
  - type: markdown
    attributes:
      value: For a vulnerability, use "Report a vulnerability" on the Security tab instead.
  - type: textarea
    id: story
    attributes:
      label: What did you do, and what happened?
      placeholder: I pulled the cable of the node that announced my Service, at 18:05. The loop printed one X.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: The output of `sudo lbd doctor --report`
      description: >-
        Run it on the node concerned or, if that is down, on another. It has no token, password or public IP address.
        It does name your nodes and apps, and has the IP and MAC addresses of your LAN.
      render: text
    validations:
      required: true
