# Brings the hosts of the group new_nodes into the cluster that `member` is in,
# all of them in one operation. A second run changes nothing.
#
#   ansible-playbook -i inventory.ini -e member=n1 examples/join.yaml
#
# clusterctl runs on the control machine, which reaches the members and the new
# nodes by SSH: no node needs a key for another one. A name in the inventory is
# what `uname -n` prints on that host, and resolves on the control machine.
- name: Corosync is on the new nodes
  hosts: new_nodes
  become: true
  gather_facts: false
  tasks:
    - name: Install corosync
      ansible.builtin.apt:
        name: corosync
        update_cache: true
        cache_valid_time: 3600

- name: The new nodes are in the cluster
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Add them
      ansible.builtin.command:
        argv: "{{ ['clusterctl', '--host', member, 'add', '--if-missing', '--output', 'json'] + groups['new_nodes'] }}"
      register: added
      changed_when: added.rc == 0 and (added.stdout | from_json).changed
      # 4: a node does not answer, as when it still boots.
      until: added.rc != 4
      retries: 5
      delay: 10
