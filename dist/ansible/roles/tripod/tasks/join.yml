# SPDX-License-Identifier: Apache-2.0
# Tasks that handle the token have no_log, which also hides their errors. The standard error of
# these commands has no secret, so the rescue shows it.
---
- name: Join with a token for this machine alone
  vars:
    # From the output "tripod join ADDRESS --token ID.SECRET:HASH".
    tripod_server: "{{ tripod_invitation.stdout.split()[2] }}"
    tripod_token: "{{ tripod_invitation.stdout.split()[4] }}"
  block:
    - name: Create the token
      ansible.builtin.command:
        argv:
          - "{{ tripod_program }}"
          - token
          - create
          - --cluster=/etc/tripod
          - --role={{ 'master' if inventory_hostname in groups.tripod_masters else 'node' }}
          - --ttl=1h
          - --description=Ansible, for {{ inventory_hostname }}
      delegate_to: "{{ tripod_first }}"
      register: tripod_invitation
      changed_when: true
      throttle: 1
      no_log: true

    - name: Run tripod join
      ansible.builtin.command:
        argv: "{{ [tripod_program, 'join', tripod_server, '--token-file=-'] + tripod_options }}"
        stdin: "{{ tripod_token }}"
      changed_when: true
      throttle: 1 # The masters change one at a time.
      no_log: true

  rescue:
    - name: Show the error
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default('cannot run ' ~ tripod_program, true) }}"

  always:
    - name: Revoke the token
      ansible.builtin.command: "{{ tripod_program }} token revoke --cluster=/etc/tripod {{ tripod_token.split('.')[0] }}"
      delegate_to: "{{ tripod_first }}"
      changed_when: true
      throttle: 1
      when: tripod_invitation is succeeded
