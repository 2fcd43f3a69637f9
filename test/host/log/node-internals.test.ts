import { expect, it } from 'vitest';
import { internalsOf } from '../../../src/host/log/node-internals.ts';

it("a node's internals are shared with its copies, and not with other nodes", () => {
  const node = {};
  const internals = internalsOf(node);
  internals.failureListeners.push(() => {});
  expect(internalsOf({ ...node })).toBe(internals);
  expect(internalsOf({}).failureListeners).toEqual([]);
});

it('`internalsOf` accepts a frozen node', () => {
  expect(internalsOf(Object.freeze({})).failureListeners).toEqual([]);
});
