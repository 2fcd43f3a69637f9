import { expect, it } from 'vitest';
import { onNodeFailure, tellNodeFailure } from '../../../src/replication/log/node-failure.js';

it('the failure of a node reaches all its listeners and no others', () => {
  const node = {};
  const heard: number[] = [];
  for (const [at, one] of [node, {}, node, node].entries()) onNodeFailure(one, () => heard.push(at));
  tellNodeFailure(node);
  expect(heard).toEqual([0, 2, 3]);
});
