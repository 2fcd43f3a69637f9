/** The broadcast workload. The messages are a CRDT set, whose replicas repair lost packets by comparing their data. */
import { set } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { runNode } from './node.ts';

runNode(async ({ transport, members }) => {
  const replica = await openMergeReplica({ transport, members, shape: { messages: set<string>() } });
  const { messages } = replica.data; // as JSON, because a message may be any value
  return {
    topology: () => ({}), // only a suggestion: each replica talks to all others
    broadcast({ message }) {
      messages.add(JSON.stringify(message));
      return {};
    },
    read: () => ({ messages: Array.from(messages, (json): unknown => JSON.parse(json)) }),
  };
});
