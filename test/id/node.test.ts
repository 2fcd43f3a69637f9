import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import { localGpid } from 'quorate/id/node';

afterEach(() => {
  vi.useRealTimers();
});

describe('localGpid', () => {
  const address = { ip: '10.0.0.7', port: 4100 };

  it('contains the pid and start time of this process', () => {
    const gpid = localGpid(address);
    expect(gpid).toMatchObject({ ...address, pid: process.pid });
    expect(gpid.startTimeUs / 1000).toBeLessThanOrEqual(Date.now());
    expect(gpid.startTimeUs / 1000).toBeGreaterThan(Date.now() - process.uptime() * 1000 - 1000);
  });

  it('returns the same gpid on every call, even after the clock is changed', () => {
    const first = localGpid({ ...address, nonce: true });
    vi.useFakeTimers({ now: 0 });
    expect(localGpid({ ...address, nonce: true })).toEqual(first);
  });

  it.each([
    ['10.0.0.7', ['169.254.3.4', '2001:db8::1', '10.0.0.7', '172.17.0.1']],
    ['2001:db8::1', ['fe80::1', '2001:db8::1']],
    ['169.254.3.4', ['fe80::1', '169.254.3.4']],
    ['127.0.0.1', ['fe80::1']],
  ])('picks the address %s from %j, and keeps it when the network changes', async (ip, addresses) => {
    const eth0 = addresses.map((address) => ({ address, family: address.includes(':') ? 'IPv6' : 'IPv4' }));
    const lo = [{ address: '127.0.0.1', family: 'IPv4', internal: true }];
    const interfaces = vi.spyOn(os, 'networkInterfaces').mockReturnValue({ lo, eth0 } as never);
    syncBuiltinESMExports();
    onTestFinished(() => {
      interfaces.mockRestore();
      syncBuiltinESMExports();
    });
    const fresh = await import(`../../src/id/node.ts?${ip}`);
    expect(fresh.localGpid().ip).toBe(ip);
    eth0.unshift({ address: '10.9.9.9', family: 'IPv4' });
    expect(fresh.localGpid().ip).toBe(ip);
  });

  it('writes the address in canonical form', () => {
    expect(localGpid({ ip: '2001:DB8::0:1' })).toMatchObject({ ip: '2001:db8::1', port: 0 });
  });

  it('uses a given nonce, generates a random nonce, or omits it, as configured', () => {
    expect(localGpid({ ...address, nonce: 5 }).nonce).toBe(5);
    expect(localGpid({ ...address, nonce: false })).not.toHaveProperty('nonce');
    expect(localGpid({ ...address, nonce: true }).nonce).toBeTypeOf('number');
  });

  it.each([
    [1, true],
    [7, true],
    [299, true],
    [300, false],
    [4242, false],
  ])('adds a nonce by default only for low pids (pid: %d, has a nonce: %s)', (pid, draws) => {
    const own = Object.getOwnPropertyDescriptor(process, 'pid')!;
    onTestFinished(() => void Object.defineProperty(process, 'pid', own));
    Object.defineProperty(process, 'pid', { ...own, value: pid });
    expect('nonce' in localGpid(address)).toBe(draws);
  });

  it.each([
    { ip: '0.0.0.0' },
    { ip: '::' },
    { ip: '0::0' },
    { ip: 'localhost' },
    { ip: '10.0.0.7', port: 65536 },
    { ip: '10.0.0.7', nonce: -1 },
    { ip: '10.0.0.7', nonce: 2 ** 32 },
  ])('refuses %j', (options) => {
    expect(() => localGpid(options)).toThrow(InvalidOptionError);
  });
});
