/** The lin-kv workload: a linearizable key-value store on Raft. Any node accepts any request. */
import { isDeepStrictEqual } from 'node:util';
import { RaftNode, type CommittedCommand } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { runNode } from './node.ts';
import { CODES, MaelstromError, type Body } from './protocol.ts';

/** The values, by the JSON of their keys. */
const values = new Map<string, unknown>();

const missingKey = (): MaelstromError => new MaelstromError(CODES.keyDoesNotExist, 'the key does not exist');

/** Applies a `write` or a `cas`. A refusal is returned, because a state machine that throws stops its node. */
function applyRequest({ data }: CommittedCommand): MaelstromError | null {
  const { type, key, value, from, to } = JSON.parse(new TextDecoder().decode(data)) as Body;
  const name = JSON.stringify(key);
  if (type === 'cas' && !values.has(name)) return missingKey();
  if (type === 'cas' && !isDeepStrictEqual(values.get(name), from))
    return new MaelstromError(CODES.preconditionFailed, 'the key has another value');
  values.set(name, type === 'cas' ? to : value);
  return null;
}

runNode(async ({ transport, members }) => {
  const node = await RaftNode.open({
    transport,
    members,
    journal: new MemoryJournal(), // safe only because no node restarts
    stateMachine: { apply: (commands: readonly CommittedCommand[]) => commands.map(applyRequest) },
    forwardProposals: true,
    electionTimeoutMs: 400,
    callTimeoutMs: 800,
  });

  async function change(request: Body): Promise<object> {
    const refusal = await node.propose(Buffer.from(JSON.stringify(request)));
    if (refusal !== null) throw refusal;
    return {};
  }

  async function read({ key }: Body): Promise<object> {
    await node.read();
    const name = JSON.stringify(key);
    if (!values.has(name)) throw missingKey();
    return { value: values.get(name) };
  }

  return { read, write: change, cas: change };
});
