// Runs the workload of `KIND-client.js`, which exports `round` and `questions`: one round after another, until the
// check calls `stop`, which returns the round count. To save CPU time, it is fast only in the rounds that the check
// waits for.
import { setTimeout as pause } from 'node:timers/promises';
import { answer, settings } from './ipc.js';

const { round, questions } = await import(`./${settings.kind}-client.js`);
let rounds = 0;
let isStopped = false;
let hurryUntil = 0;
const working = (async () => {
  for (; !isStopped; rounds++) await round(rounds).then(() => pause(rounds < hurryUntil ? 20 : 500));
})();
answer({
  ...questions,
  rounds: () => rounds,
  hurry: (count) => (hurryUntil = rounds + count),
  async stop() {
    isStopped = true;
    await working;
    return rounds;
  },
});
