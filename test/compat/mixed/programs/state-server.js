// One member of the cluster of scenarios/state.mjs.
import { openMember } from 'quorate/state/node';
import { ledger } from './ledger.js';
import { MEMBER, serve } from './member.js';
import { settings } from './ipc.js';

const { replicate } = settings;
const encryption = { keys: [Buffer.alloc(32, 0xab)] };
const member = await openMember({ ...MEMBER, state: ledger, encryption, ...(replicate && { replicate }) });
serve({
  nodes: { state: member.node },
  transport: member.transport,
  stop: () => member.stop(),
  questions: { all: () => member.local.all(), replicates: () => member.status().state.replicates },
});
