/** Previous release: it uses today's formats of messages and log entries only with peers that announce these names. */
export const FEATURES: readonly string[] = [
  'first-command',
  'state-updates',
  'leader-news',
  'streams-2',
  'migration-turns',
];
