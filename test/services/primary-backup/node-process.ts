/* Runs one primary-backup member as a process: `node-process.ts ID SETUP`, where SETUP is JSON. */
import { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { openMemberOn } from '../../../src/entries/state/node.ts';
import { connectTo, KEY, tally, type ProcessSetup } from './node-tally.ts';

const [, , id, json] = process.argv as [string, string, string, string];
const { members, folder, store: storeLocation } = JSON.parse(json) as ProcessSetup;
const store = await connectTo(storeLocation);
const tuning = { electionTimeoutMs: 400, stalledWriteMs: 30_000, snapshotEveryEntries: 200, onError: () => {} };
const member = await openMemberOn({ id, members, directory: `${folder}/${id}`, state: tally, ...tuning }, (parts) =>
  PrimaryBackupNode.open({ ...parts, store, key: KEY }),
);
member.node.on('failed', (error) => {
  throw error;
});
process.stdout.write('open\n');
process.stdin.resume().once('end', () => process.exit());
