// IPC between a program in this folder and the check that started it. An uncaught error exits the program and fails the
// check.

export const settings = JSON.parse(process.argv[2]);
/** The timeout of each client call, which only a failure reaches. */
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
