# Creates or changes the connectors in connectors/*.json, and waits until their tasks are running:
#
#   ansible-playbook connectors.yml -e connect_url=http://connect.example.com:8083
#
# Another run changes nothing. The files are templates: they can use variables and secrets of Ansible Vault.
# -e '{"absent": ["lines"]}' deletes connectors; remove their files as well, or the next run creates them again.
- name: Deploy connectors
  hosts: localhost
  gather_facts: false
  vars:
    connect_url: http://127.0.0.1:8083
    absent: []
  tasks:
    - name: Delete connectors
      ansible.builtin.uri:
        url: "{{ connect_url }}/connectors/{{ item | urlencode }}"
        method: DELETE
        status_code: [204, 404]
      loop: "{{ absent }}"
      register: deleted
      changed_when: deleted.status == 204

    - name: Deploy each connector
      ansible.builtin.include_tasks: connector.yml
      vars:
        connector: "{{ lookup('ansible.builtin.template', file) | from_json }}"
      loop: "{{ query('ansible.builtin.fileglob', 'connectors/*.json') | sort }}"
      loop_control:
        loop_var: file
        label: "{{ file | basename }}"
      when: connector.name not in absent
