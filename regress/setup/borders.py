"""Random commands and accidents on a host, while all around it keep sending.

    borders.py SEED [COUNT]

No packet for the range may be on the host's uplink, and the router, which has no password, may reach no pod. The one
window is a flush of nftables while no daemon runs, until the next start.
"""
import os
import random
import re
from machines import begin, check, run_seeds, wait

STEPS = 25
RANGE, RANGE6 = '10.32.0.0/12', 'fd00:32::/64'
OWN_POD, FAR_POD, OTHER_SUBNET = '10.32.0.77', '10.32.0.9', '10.33.2.7'
CAN_OWN_TABLES = tuple(map(int, re.findall(r'\d+', os.uname().release)[:2])) >= (5, 13)

# Sends datagrams to each argument, DESTINATION or DESTINATION,SOURCE.
SEND = '''
import socket, sys, time
while True:
    for to, _, source in (word.partition(',') for word in sys.argv[1:]):
        with socket.socket(socket.AF_INET6 if ':' in to else socket.AF_INET, socket.SOCK_DGRAM) as s:
            try:
                s.bind((source, 0))
                s.sendto(b'secret', (to, PORT))
            except OSError:
                pass
    time.sleep(0.01)
'''
COUNTER = 'table inet watch {{ chain in {{ type filter hook prerouting priority -400; {rules} }}; }}'


def send(host, port, *targets, enter=''):
    host.start(f'exec {enter} python3 - {" ".join(targets)}', SEND.replace('PORT', str(port)))


def count(host, enter=''):
    return sum(map(int, re.findall(r'packets (\d+)', host.must(f'{enter} nft list table inet watch'))))


class World:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.hosts = self.host, self.member, self.router = begin(3)
        self.in_mesh = self.is_protected = False
        self.seen = None

    def set_up(self):
        host, member, router = self.hosts
        for each in self.hosts:
            each.must(f'''sysctl -qw net.ipv6.conf.all.disable_ipv6=0 net.ipv6.conf.default.disable_ipv6=0
                ip address add fd00:77::{each.number}/64 dev eth0 nodad''')
        for each in host, member:
            each.must(f'echo "ipalloc-range: {RANGE},{RANGE6}" >>/etc/weaved/weaved.conf && ip netns add pod')
            each.must('ip netns exec pod nft -f -', COUNTER.format(rules='udp dport 515 counter;'))
        self.token = member.must('weavectl init')
        member.must(f'weavectl pod attach {FAR_POD}/16 pod')
        host.must(f'''set -e; ip route add default via {router.address}; ip route add default via fd00:77::3
            ip route add default via {router.address} table 9; ip rule add from {host.address} to {RANGE} table 9
            ip netns add box; ip link add gw up type veth peer name eth0 netns box
            ip address add 172.18.0.1/16 dev gw; ip -n box link set eth0 up
            ip -n box address add 172.18.0.2/16 dev eth0; ip -n box route add default via 172.18.0.1''')
        router.must(f'ip route add {RANGE} via {host.address} && nft -f -',
                    COUNTER.format(rules=f'ip daddr {RANGE} counter drop; ip6 daddr {RANGE6} counter drop;'))
        send(host, 514, FAR_POD, OTHER_SUBNET, f'{FAR_POD},{host.address}', 'fd00:32::a20:9')
        send(host, 514, FAR_POD, OTHER_SUBNET, enter='ip netns exec box')
        send(router, 515, FAR_POD, OWN_POD)

    def counts(self):
        return {'leaked': count(self.router),
                'entered': sum(count(each, 'ip netns exec pod') for each in (self.host, self.member))}

    def started(self):
        if not self.is_protected:
            self.is_protected, self.seen = True, self.counts()

    def enter_mesh(self, command, text=''):
        self.host.must(command, text)
        self.in_mesh = True
        self.started()
        self.host.must(f'weavectl pod attach {OWN_POD}/16 pod')

    def start(self):
        self.host.must('systemctl start weaved')
        self.started()

    def kill(self):
        """What the kernel keeps of a killed daemon must be whole, so a flush must have been undone."""
        wait('the table', lambda: self.host.run('nft list table inet weaved-weave').status == 0)
        self.host.must('pkill -KILL -f "^weaved( |$)"')
        wait('the end', lambda: not self.host.runs())

    def flush(self):
        self.is_protected &= self.host.runs() and CAN_OWN_TABLES
        self.host.must('nft flush ruleset')

    def leave(self):
        self.host.must('weavectl leave --yes')
        self.in_mesh = False

    def boot_unit(self):
        """What weaved-leaks.service runs. It finds no range after "leave", and does not close the bridge."""
        self.host.must('weaved -l')
        if not self.is_protected:
            before = count(self.router)
            self.host.must(f'ping -c 3 -i 0.1 -W 0.1 {OTHER_SUBNET}', status=1)
            check(count(self.router) == before, 'a leak after weaved -l')

    def choices(self):
        def command(text):
            return text, lambda: self.host.must(text)

        flush = 'flush', self.flush
        if not self.in_mesh:
            return [('init', lambda: self.enter_mesh('weavectl init')), flush,
                    *[('join', lambda: self.enter_mesh('weavectl join', self.token))] * 2]
        if not self.host.runs():
            return [('start', self.start)] * 2 + [('weaved -l', self.boot_unit), flush]
        return [command('weavectl ip expose'), command('weavectl ip expose net:10.33.1.0/24'),
                command('weavectl ip hide'), command('systemctl stop weaved'), ('kill', self.kill),
                flush, flush, ('leave', self.leave)]

    def run(self):
        self.set_up()
        wait('a leak while the host is in no mesh', lambda: self.counts()['leaked'] > 0)
        for _ in range(STEPS):
            name, step = self.random.choice(self.choices())
            print(name, flush=True)
            step()
            check(not self.is_protected or self.counts() == self.seen, f'{self.seen} has become {self.counts()}')
        if not self.in_mesh:
            self.enter_mesh('weavectl join', self.token)
        self.start()
        self.host.must('weavectl ip expose --gateway')
        wait('an entry through a gateway', lambda: self.counts()['entered'] > self.seen['entered'])


run_seeds(World)
