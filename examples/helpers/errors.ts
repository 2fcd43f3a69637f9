/** Invalid arguments or input: exit code 2. The message is one line that names the problem and the fix. */
export class UsageError extends Error {}

/** The example could not finish: exit code 1. */
export class ExampleError extends Error {}
