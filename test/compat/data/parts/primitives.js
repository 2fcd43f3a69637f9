// Journals of Raft, Multi-Paxos, registers and Paxos, a backup, a recording, messages, shard maps and cookies.
export { check } from './support/primitives/checks.js';
export { make } from './support/primitives/make.js';
