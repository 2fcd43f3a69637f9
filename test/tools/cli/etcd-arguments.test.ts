import { expect, it } from 'vitest';
import { parseClusterCommand } from '../../../src/tools/cli/store/cluster-arguments.ts';

const start = (flags: string) =>
  parseClusterCommand(`start --id a --directory d --member a=x:1 ${flags}`.split(' '), {});
const TLS = '--etcd-port 1 --etcd-cert-file c --etcd-key-file k';

it.each([
  ['--etcd-host 0.0.0.0', '--etcd-host needs --etcd-port'],
  ['--etcd-port 1 --etcd-host 0.0.0.0', '--etcd-host needs --token-file or --etcd-ca-file'],
  [`${TLS} --etcd-host 0.0.0.0`, '--etcd-host needs --token-file or --etcd-ca-file'],
  ['--etcd-port 1 --etcd-host 0.0.0.0 --etcd-ca-file a', 'needs both --etcd-cert-file and --etcd-key-file'],
  ['--etcd-port 1 --etcd-cert-file c', 'needs both --etcd-cert-file and --etcd-key-file'],
  [`${TLS} --etcd-ca-file a --token-file t`, 'leave out --token-file'],
])('cluster start %s is a usage error', (flags, message) => {
  expect(() => start(flags)).toThrow(message);
});

it('`cluster start` serves etcd clients on loopback unless --etcd-host is set', () => {
  expect(start('--etcd-port 1')).toHaveProperty('etcd', { host: '127.0.0.1', tls: null });
  expect(start('--etcd-port 1 --etcd-host :: --token-file t')).toHaveProperty('etcd.host', '::');
});

it.each(['', ' --http-port 2 --token-file t'])('allows --etcd-host with client certificates%s', (more) => {
  expect(start(`${TLS} --etcd-ca-file a --etcd-host ::${more}`)).toHaveProperty('etcd.host', '::');
});
