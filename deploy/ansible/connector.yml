# Creates or changes one connector; see connectors.yml.
- name: Read the configuration of {{ connector.name }}
  ansible.builtin.uri:
    url: "{{ connect_url }}/connectors/{{ connector.name | urlencode }}/config"
    status_code: [200, 404]
  register: before
  check_mode: false

# A change of the configuration changes its ETag, also if only a password is new, which responses mask.
- name: Create or change {{ connector.name }}
  ansible.builtin.uri:
    url: "{{ connect_url }}/connectors/{{ connector.name | urlencode }}/config"
    method: PUT
    body_format: json
    body: "{{ connector.config }}"
    status_code: [200, 201]
  register: after
  changed_when: after.etag | default('') != before.etag | default('')

- name: Wait until {{ connector.name }} is running
  ansible.builtin.uri:
    url: "{{ connect_url }}/connectors/{{ connector.name | urlencode }}/status"
    status_code: [200, 404]
  register: status
  until: >-
    status.status == 200 and status.json.tasks and
    (status.json.tasks + [status.json.connector]) | rejectattr('state', 'eq', 'RUNNING') | length == 0
  retries: 60
  delay: 1
