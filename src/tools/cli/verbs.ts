import { quoteArg, usageError } from './shell.ts';

/** The subcommands (verbs) of a command such as `jobs`. */
export interface Grammar<Verb extends string> {
  readonly command: string;
  /** The operands of each verb: a description, and their minimum and maximum count. The first verb is the default. */
  readonly verbs: Readonly<Record<Verb, readonly [description: string, min: number, max: number]>>;
  /** The verbs that accept each option. Unlisted options are accepted by all verbs. */
  readonly verbsByOption: Readonly<Record<string, readonly NoInfer<Verb>[] | undefined>>;
  /** The verbs for troubleshooting, which a usage error lists separately. */
  readonly troubleshooting?: readonly string[];
}

/** Extracts and validates the verb and its operands. @throws UsageError */
export function parseVerb<Verb extends string>(
  grammar: Grammar<Verb>,
  { values, positionals }: { readonly values: object; readonly positionals: readonly string[] },
): [verb: Verb, operands: string[]] {
  const { command, verbs, verbsByOption, troubleshooting } = grammar;
  const names = Object.keys(verbs);
  const [verbArg = names[0]!, ...operands] = positionals;
  if (!names.includes(verbArg)) {
    const common = names.filter((name) => troubleshooting?.includes(name) !== true);
    const others = troubleshooting ? `; to troubleshoot, use one of ${troubleshooting.join(', ')}` : '';
    throw usageError(`${command} needs one of ${common.join(', ')}, found ${quoteArg(verbArg)}${others}`);
  }
  const verb = verbArg as Verb;
  const unsupportedOption = Object.keys(values).find((name) => verbsByOption[name]?.includes(verb) === false);
  if (unsupportedOption !== undefined)
    throw usageError(`--${unsupportedOption} is not an option of ${command} ${verb}`);
  const [, min, max] = verbs[verb];
  if (operands.length < min || operands.length > max) throw operandsError(grammar, verb, operands);
  return [verb, operands];
}

/** Creates the usage error that describes a verb's operands. */
export function operandsError<Verb extends string>(
  { command, verbs }: Grammar<Verb>,
  verb: Verb,
  operands: readonly string[],
): Error {
  return usageError(
    `${command} ${verb} takes ${verbs[verb][0]}, found ${operands.map(quoteArg).join(' ') || 'nothing'}`,
  );
}
