import { expect, it, vi } from 'vitest';
import { DOWN, EJECTED, FULL, pendingReasons, setReasons } from '../../../src/traffic/balancer/reasons.ts';
import { RoundRobin } from '../../../src/traffic/balancer/round-robin.ts';

it('`setReasons` affects only the given server, survives a nested call, and is reset when `setAvailable` throws', () => {
  const balancer = new RoundRobin();
  const seen: number[] = [];
  vi.spyOn(balancer, 'setAvailable').mockImplementation(() => {
    setReasons(new RoundRobin(), 'b', EJECTED);
    seen.push(pendingReasons('a'), pendingReasons('b'));
    throw new RangeError('failed');
  });
  expect(() => setReasons(balancer, 'a', FULL)).toThrow(RangeError);
  expect([...seen, pendingReasons('a')]).toEqual([FULL, DOWN, DOWN]);
});
