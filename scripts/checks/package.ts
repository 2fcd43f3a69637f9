/** Lints `package.json` against the packed files, and fails on any error or warning. */
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';

const { messages, pkg } = await publint({ level: 'warning' });
// The sources are not published: that condition serves only this repository.
const problems = messages.filter(({ path }) => !path.includes('quorate-source'));
for (const message of problems) console.error(formatMessage(message, pkg));
process.exitCode = problems.length === 0 ? 0 : 1;
