/**
 * Runs an agent that upgrades two programs to version 2 and exits. If restarted after a crash, it resumes the upgrade.
 * Each program appends to the file `twice` if another instance of it is running.
 */
import { join } from 'node:path';
import { openAgent } from '../../../src/entries/supervisor.ts';

const folder = process.argv[2]!;
const script = (name: string): string =>
  `exec 9>>${folder}/${name}.lock; flock -n 9 || { echo ${name} >>${folder}/twice; exit 1; }; echo "$QUORATE_VERSION" >${folder}/${name}.version; exec sleep 1000`;
const program = (name: string) => ({ command: ['sh', '-c', script(name)] });

const agent = await openAgent({
  directory: join(folder, 'state'),
  programs: { a: program('a'), b: program('b') },
  versions: join(folder, 'versions'),
  version: '1',
  rollout: { canaryMs: 0, settleMs: 0, watchMs: 0 },
});
await agent.ready();
if (agent.status().rollout === null) agent.deploy('2');
while (agent.status().rollout!.phase !== 'done') await nextEvent();
await agent.ready();
await agent.close();

function nextEvent(): Promise<void> {
  return new Promise((resolve) => {
    const end = agent.events(() => {
      end();
      resolve();
    });
  });
}
