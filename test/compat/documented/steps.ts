import type { Steps } from './apply-steps.ts';

/**
 * The edits that the last release's programs need. Each key is the title of an upgrade step in the changelog's table.
 * An edit does only what that step tells users to do, and may change a `// =>` comment if the step says that the result
 * changes.
 */
export const STEPS: Steps = {};
