// How a program of this folder talks with the check that started it. An error that nothing catches ends it, and fails the check.
import { setTimeout as pause } from 'node:timers/promises';

export const settings = JSON.parse(process.argv[2]);
/** For each call of a client: only a failure takes this long. */
export const timeoutMs = 120_000;

process.on('disconnect', () => process.exit(1));

/** Reports that the program is ready, and lets the check call these functions. */
export function answer(questions) {
  process.on('message', async ({ number, question, args }) => {
    try {
      process.send({ number, result: await questions[question](...args) });
    } catch (error) {
      process.send({ number, error: error.stack });
    }
  });
  process.send({ number: 0 });
}

/**
 * Runs a client: one round after another, until the check says `stop`. The answer to that is the number of rounds.
 * To save processor time, it is quick only in the rounds that the check waits for.
 */
export function workInRounds(round, questions) {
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
}
