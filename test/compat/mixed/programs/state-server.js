// One member of the cluster of scenarios/state.mjs.
import { openMember } from 'quorate/state/node';
import { ledger } from './ledger.js';
import { MEMBER, serve } from './member.js';

const encryption = { keys: [Buffer.alloc(32, 0xab)] };
const member = await openMember({ ...MEMBER, state: ledger, encryption });
serve({
  nodes: { state: member.node },
  transport: member.transport,
  stop: () => member.stop(),
  questions: { all: () => member.local.all() },
});
