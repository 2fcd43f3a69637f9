import { expect, it } from 'vitest';
import { AddressCheck } from '../../../src/io/transport/custom/address-check.ts';

function setUp() {
  const probes = { stored: [] as Uint8Array[], fallback: [] as Uint8Array[] };
  const check = new AddressCheck('stored', 'fallback', (to, body) => probes[to as keyof typeof probes].push(body));
  check.recordPacket();
  const echo = (to: keyof typeof probes, probe: number): string => (
    check.recordEcho(probes[to][probe]!),
    check.address
  );
  return { check, probes, echo };
}

it('an address check switches to the fallback address after three successful probes, ignoring duplicate echoes', () => {
  const { echo, probes } = setUp();
  expect([0, 0, 0, 1, 2].map((probe) => echo('fallback', probe)).indexOf('fallback')).toBe(4);
  expect(probes.fallback).toHaveLength(3);
});

it('an address check returns to a stored address that responds late, and stops probing', () => {
  const { check, echo, probes } = setUp();
  for (const probe of [0, 1, 2]) echo('fallback', probe);
  expect(echo('stored', 0)).toBe('stored');
  check.recordPacket();
  expect(probes.stored).toHaveLength(3);
});

it('an address check probes with exponential backoff', () => {
  const { check, probes } = setUp();
  for (let i = 0; i < 100; i++) check.recordPacket();
  expect(probes.stored).toHaveLength(11);
});
