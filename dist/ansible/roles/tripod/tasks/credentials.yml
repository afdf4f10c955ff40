# SPDX-License-Identifier: Apache-2.0
---
- name: Read the kubeconfig
  ansible.builtin.slurp:
    src: /etc/tripod/admin.conf
  register: tripod_kubeconfig
  no_log: true

# A cluster without backups has none.
- name: Read the recovery key
  ansible.builtin.command: "{{ tripod_program }} backup key --cluster=/etc/tripod"
  register: tripod_recovery_key
  changed_when: false
  failed_when: tripod_recovery_key.rc != 0 and 'no recovery key' not in tripod_recovery_key.stderr
  no_log: true

- name: Write them on the control machine
  delegate_to: localhost
  become: false
  diff: false
  vars:
    ansible_become: false # Its value in an inventory would override the keyword.
  block:
    # The module `file` would also change the mode of an existing directory.
    - name: Create the directory for the credentials
      ansible.builtin.command:
        argv: [install, -d, -m, "0700", "{{ tripod_credentials | expanduser }}"]
        creates: "{{ tripod_credentials | expanduser }}"

    # Users edit its server, so only a new cluster replaces it.
    - name: Write the kubeconfig
      ansible.builtin.copy:
        content: "{{ tripod_kubeconfig.content | b64decode }}"
        dest: "{{ tripod_credentials | expanduser }}/admin.conf"
        mode: "0600"
        force: "{{ tripod_is_unfinished }}"
        backup: true
      no_log: true

    - name: Write the recovery key
      ansible.builtin.copy:
        content: "{{ tripod_recovery_key.stdout }}\n"
        dest: "{{ tripod_credentials | expanduser }}/recovery-key"
        mode: "0600"
        backup: true # Earlier backups need the earlier key.
      when: tripod_recovery_key.rc == 0
      no_log: true
