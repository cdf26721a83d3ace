"""Today's daemon opens what hosts have stored. README.md describes these hosts.

    ../setup/run.sh ../stored/hosts.py FORMAT [FOLDER]
"""
import base64
import json
import sys
from pathlib import Path

import yaml

from record import NEXT_PASSWORD, PARTS, HERE, machines, run, set_uuid

check, wait = machines.check, machines.wait
FORMAT = int(sys.argv[1])
FOLDER = Path(sys.argv[2] if len(sys.argv) > 2 else HERE / sys.argv[1]).resolve()
PORTS = [json.loads(line) for line in (FOLDER / 'ports.jsonl').open()]


def same(what, wanted, got):
    check(wanted == got, f'{what}: expected {wanted}, but got {got}')


def stored_id(name):
    return (FOLDER / name / 'state/name').read_text().strip()


def restore(host, name, uuid):
    host.must('systemctl stop weaved; ip link delete weave; rm -rf /etc/weaved/* /var/lib/weaved /run/weaved/*')
    host.must('mkdir -p /run/docker/plugins')
    set_uuid(host, uuid)
    for part, folder in PARTS.items():
        host.must(f'{HERE}/files.py restore {FOLDER}/{name}/{part} {folder}')


def restore_ports(host):
    """The labels have the index of their port, so the ports are made before all other links."""
    for port in PORTS:
        host.must('ip netns add {pod} && ip link add {name} index {index} type veth '
                  'peer name {link} address {mac} netns {pod} && '
                  'ip -n {pod} address add {address} dev {link} && ip -n {pod} link set {link} up'.format(**port))
    host.must(f'ip link add weave address {stored_id("first")} up type bridge')
    for port in PORTS:
        host.must('ip link set {name} alias "{alias}" master weave up'.format(**port))
        for altname in port['altnames']:
            host.must(f'ip link property add dev {port["name"]} altname {altname}')
        for flag in 'learning', 'flood':
            host.must(f'bridge link set dev {port["name"]} {flag} {"on" if port[flag] else "off"}')


def start_and_see_it_dial(host, other):
    listener = other.start('timeout 60 busybox nc -l -p 6783 -e true')
    wait('the listener', lambda: other.must('ss -Hltn sport 6783'))
    host.must('systemctl start weaved')
    check(machines.finish(listener).status == 0, f'{host} does not dial {other}')


def keys(host):
    return {row['NickName']: row for row in host.ask('peer keys')}


def await_finding(host, number):
    wait(f'finding {number}', lambda: number in (row['Number'] for row in host.ask('status')['Findings']))


def check_settings(host):
    path = FOLDER / 'all-settings.conf'
    now = yaml.load(host.must(f'weaved -nv -f {path}'), yaml.BaseLoader)
    for key, value in yaml.load(path.read_text(), yaml.BaseLoader).items():
        same(key, value, now.get(key))


def check_addresses(host):
    web, router, box = (port['address'] for port in PORTS)
    exposed = ['10.32.0.2/' + web.split('/')[1], '10.32.3.1/24', '10.32.4.1/24']
    same('the leases',
         {('weave/eth0/web', web), ('weave/eth0/router', router), (PORTS[2]['alias'].split()[1], box),
          ('blue', '10.32.0.200/24')} | {('weave:expose', address) for address in exposed},
         {(row['ID'], row['Address']) for row in host.ask('ip list')})
    same('the ring', json.loads((FOLDER / 'owners.json').read_text()),
         {row['Name']: row['IPs'] for row in host.ask('ip owners')['Peers']})
    wait('the exposed addresses', lambda: sorted(host.must('ip -br -4 address show weave').split()[2:]) == exposed)
    wait('the masquerading', lambda: 'ip daddr != 10.32.3.0/24 masquerade' in host.must('nft list ruleset'))
    check('ip daddr != 10.32.4.0/24 masquerade' not in host.must('nft list ruleset'), '10.32.4.0/24 is masqueraded')
    same('the gateway', FORMAT >= 12, '10.32.3.1/24 gateway' in host.state('exposed'))
    wait('the route of the range', lambda: host.must('ip route show 10.32.0.0/12'))
    # The first address of each subnet is free, but is kept back if the format has recorded why.
    host.must('weavectl ip allocate x 10.32.2.0/24', says='10.32.2.2' if FORMAT >= 4 else '10.32.2.1')
    host.must('weavectl ip allocate y 10.32.1.0/24', says='10.32.1.2' if FORMAT >= 11 else '10.32.1.1')


def check_pods(host):
    same('the pods', {port['name']: [port['address']] for port in PORTS},
         {row['Port']: row['Addresses'] for row in host.ask('pod list') if row['Port']})
    if FORMAT < 3:
        return
    same('the names', {'box.weave.local.': '10.32.0.9', 'db.weave.local.': '10.32.0.7'},
         {row['Hostname']: row['Address'] for row in host.ask('dns list')})
    same('the guard', {'shop/web': 'guarded', 'shop/router': 'exempt', 'box': 'guarded'},
         {row['Name']: row['State'] for row in host.ask('pod guard')['Ports']})


def check_first_alone(a, b):
    restore(a, 'first', 1)
    restore_ports(a)
    a.must('ip route add 10.47.0.0/24 dev eth0')  # only a new range is refused for an overlap
    if FORMAT >= 12:
        a.must('weaved -l && nft list ruleset', says='10.46.0.0/24')
    if FORMAT >= 2:
        start_and_see_it_dial(a, b)  # its last neighbour
    else:
        a.must('systemctl start weaved')
    members = a.start('weavectl password status --mesh')
    same('the peer ID', stored_id('first'), a.ask('status')['Router']['Name'])
    same('the targets', ['10.77.0.250'], a.ask('peer targets'))
    same('the rotation', 'staged', a.ask('password status')[0]['Step'])
    check_addresses(a)
    check_pods(a)
    if FORMAT >= 2:
        same('the stretched passwords', '2\n', a.must('grep -c "saved in /run/weaved/weaved.sock.key" /var/lib/log'))
    if FORMAT >= 5:
        same('host3', 'evicted', keys(a)['host3']['State'])
    machines.expect(members, status=1, says=stored_id('second'))
    pinned = keys(a)
    a.must('systemctl stop weaved')
    return pinned


def check_second_alone(b, a):
    restore(b, 'second', 2)
    b.must('echo "discovery: no" >>/etc/weaved/weaved.conf')  # so it dials only where it has joined
    start_and_see_it_dial(b, a)
    same('the rotation', 'committed', b.ask('password status')[0]['Step'])
    wait('the exposed address', lambda: ' 10.40.' in b.must('ip -br address show weave'))
    if FORMAT < 10:
        wait('the route of the range', lambda: b.must('ip route show 10.32.0.0/12'))
    else:
        b.must('weavectl ip expose net:default', says='routes only its own subnets')
        same('the route of the range', '', b.must('ip route show 10.32.0.0/12'))
    return keys(b)


def check_keys(of_a, of_b):
    """Each host still has the key that the other has pinned."""
    pins = (FOLDER / 'first/state/hosts').read_text() + (FOLDER / 'second/state/hosts').read_text()
    for name in 'host1', 'host2':
        same(f'the key of {name}', of_a[name]['Key'], of_b[name]['Key'])
        check(base64.b64decode(of_a[name]['Key'] + '=').hex() in pins, f'{name} has a new key')
    if FORMAT >= 11:
        check(of_b['host3']['Key'] is not None, 'the key of the evicted host is not reserved')


def check_eviction_is_passed_on(a, absent):
    restore(absent, 'absent', 4)
    absent.must('systemctl start weaved')
    check(keys(absent)['host3']['State'] != 'evicted', 'the absent host knows of the eviction')
    absent.must('cat >/etc/weaved/password && weavectl config reload', a.password())
    absent.must(f'weavectl peer add {a.address}')
    wait('the absent host obeys', lambda: keys(absent)['host3']['State'] == 'evicted')
    absent.must('systemctl stop weaved')


def check_rotation_ends(a, b):
    a.must('weavectl password commit --mesh --force && weavectl password finish --mesh --force')
    for host in a, b:
        same(f'the password of {host}', NEXT_PASSWORD, host.password())
        host.must('! ls /etc/weaved/password.next && ! ls /etc/weaved/password.prev')


def check_other_machine_with_new_password(host):
    restore(host, 'first', 77)
    host.must('cd /etc/weaved && mv password.next password && rm -f password.pair && systemctl start weaved')
    check(host.id() != stored_id('first'), 'a copy has kept the peer ID')
    host.must('cat /var/lib/log', says='the old one is still accepted')


def check_copy(host):
    restore(host, 'copy', 99)
    host.must('systemctl start weaved')
    same('the peer ID', stored_id('copy'), host.ask('status')['Router']['Name'])
    same('the leases', [{'ID': 'y', 'Address': '10.32.0.100/24'}], host.ask('ip list'))
    await_finding(host, 580)
    host.must(f'diff -r {FOLDER}/copy/state/original /var/lib/weaved/original')
    if FORMAT >= 8:  # only the history shows that init has made this password
        host.must('weavectl leave --yes', says='the password is removed')


def check_left(host):
    restore(host, 'left', 99)
    host.must('umask 077 && cat >/etc/weaved/password && systemctl start weaved', NEXT_PASSWORD)
    await_finding(host, 741)


def open_all(a, b, spare):
    check_settings(spare)
    keys_of_a, keys_of_b = check_first_alone(a, b), check_second_alone(b, a)
    if FORMAT >= 4:
        check_keys(keys_of_a, keys_of_b)
    a.must('systemctl start weaved')
    wait('the hosts connect', lambda: a.neighbours() == {b.id()})
    if FORMAT >= 5:
        check_eviction_is_passed_on(a, spare)
    check_rotation_ends(a, b)
    for host in a, b:
        host.must('systemctl stop weaved')
    if FORMAT >= 2:
        check_other_machine_with_new_password(b)
    if FORMAT >= 6:
        check_copy(spare)
    if FORMAT >= 8:
        check_left(spare)


run(open_all, 3)
