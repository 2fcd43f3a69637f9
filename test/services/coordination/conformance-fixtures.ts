import { it } from 'vitest';
import { type StorePlace } from '../../../src/entries/testing.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';
import { allStoreCases } from './store-cases.ts';

/** Matches cases that wait in real time or make many requests. Only the system tests run them. */
const SLOW = /an owner that|the engine has ended|no increment|seen everywhere/;

export function runQuickCases(createFixture: () => StorePlace | Promise<StorePlace>): void {
  runCases(
    allStoreCases({ place: createFixture, ttlMs: 30_000, maxExpiryDelayMs: 1000 }).filter(
      ({ name }) => !SLOW.test(name),
    ),
    it.concurrent,
  );
}
