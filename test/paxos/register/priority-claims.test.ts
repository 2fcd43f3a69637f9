import { expect, it } from 'vitest';
import { ballot, ScriptedNode } from './script.ts';

/** A node that has made a change, so that it counts as a proposer of the register. */
function proposer(): ScriptedNode {
  const node = new ScriptedNode();
  node.completeChange('k', 'add', 1);
  return node;
}

function claim(node: ScriptedNode, from: string, round: number, waitedMs: number): void {
  node.receive(from, 'prepare', { key: 'k', ballot: ballot(round, from), waitedMs });
  node.stored();
  node.sent();
}

it('a deletion claims priority after a pause', () => {
  const node = proposer();
  claim(node, 'b', 50, 150);
  node.delete('k');
  node.wake(300);
  expect(node.items('prepare')).toMatchObject([{ waitedMs: 300 }]);
});

it('a change claims no priority once it has waited for twice the longest pause', () => {
  const node = proposer();
  claim(node, 'b', 50, 1e6);
  node.change('k', 'add', 1);
  for (const round of [60, 70]) {
    node.wake(1000);
    claim(node, 'b', round, 1e6);
  }
  node.wake(1280);
  expect(node.items('prepare').map(({ waitedMs }) => waitedMs)).toEqual([undefined]);
});

it('a paused change does not wait for a claim that is younger than itself', () => {
  const node = proposer();
  claim(node, 'b', 50, 150);
  node.change('k', 'add', 1);
  node.wake(295);
  claim(node, 'b', 60, 20);
  node.wake(5);
  expect(node.items('prepare')).toMatchObject([{ waitedMs: 300 }]);
});

it('an older claim that has run out does not hide the claim of another node', () => {
  const node = proposer();
  claim(node, 'b', 50, 5);
  node.now += 10;
  claim(node, 'c', 60, 5);
  node.change('k', 'add', 1);
  expect(node.items('prepare')).toEqual([]);
});

it('a node keeps no claim for a register that it does not change', () => {
  const node = new ScriptedNode();
  claim(node, 'b', 50, 150);
  expect(node.machine.state().contenders ?? {}).toEqual({});
});
