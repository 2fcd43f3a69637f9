import { exploreRun, type ExploreRun } from './explore-run.ts';

/** The search blocks the event loop, so a changed parent pid is the only sign that the parent has died. */
const parent = process.ppid;

function endWithParent(): void {
  if (process.ppid !== parent) process.exit(1);
}

process.on('SIGINT', () => {}); // Ctrl-C reaches the whole process group; let the parent stop this worker
process.once('message', (run: ExploreRun) => {
  process.send!(exploreRun(run, endWithParent), () => process.disconnect!());
});
