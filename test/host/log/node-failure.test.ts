import { expect, it } from 'vitest';
import { onNodeFailure, notifyNodeFailure } from '../../../src/host/log/node-failure.ts';

it("a node's failure notifies all of its listeners, and no listeners of other nodes", () => {
  const node = {};
  const heard: number[] = [];
  for (const [at, one] of [node, {}, node, node].entries()) onNodeFailure(one, () => heard.push(at));
  notifyNodeFailure(node);
  expect(heard).toEqual([0, 2, 3]);
});
