import { OptionDefaults } from 'typedoc';
import { entries } from './scripts/entries.js';
import { guides, sections } from './scripts/guides/manual.js';

/**
 * A name that two entries export is described in the first. So machines are in `raft/core`, which leaves `raft` with what
 * programs need, and the root has only links. The entries that are not listed follow these, in alphabetical order.
 */
const FIRST = [
  'raft/core',
  'paxos/core',
  'core',
  'host',
  'hashing',
  'health/node',
  'raft',
  'coordination/etcd',
  'transport/tcp',
];
const entryPoints = new Set([
  ...FIRST.map((path) => `src/entries/${path}.ts`),
  ...entries.slice(1).map(({ source }) => source),
  'src/index.ts',
]);

/** The plugins that the site uses too. */
export const sharedPlugins = [
  './scripts/reference/plugin.js',
  './scripts/reference/usage.js',
  './scripts/reference/order.js',
  './scripts/reference/options.js',
  './scripts/reference/modules.js',
];

/** @type {Partial<import('typedoc').TypeDocOptions>} */
export default {
  name: 'quorate',
  tsconfig: 'tsconfig.build.json',
  entryPoints: [...entryPoints],
  skipErrorChecking: true, // `npm run types` checks them
  out: 'docs/api',
  readme: 'scripts/reference/introduction.md',
  useFirstParagraphOfCommentAsSummary: true,
  navigation: { includeGroups: true, includeFolders: false },
  customCss: './scripts/reference/pages.css',
  plugin: [...sharedPlugins, './scripts/reference/html.js', './scripts/reference/search.js'],
  projectDocuments: guides.map(({ path }) => `docs/${path}`),
  visibilityFilters: { inherited: true, '@machine': false, '@deprecated': false },
  sort: ['required-first'], // and otherwise as in the source
  groupOrder: [
    ...sections.map(({ title }) => title),
    ...['Constructors', 'Properties', 'Accessors', 'Methods'],
    ...['Classes', 'Functions', 'Variables', 'Errors', 'Types', '*', 'Machine', 'Deprecated', 'Guides'],
  ],
  blockTags: [...OptionDefaults.blockTags, '@ts-ignore'],
  excludeTags: [...OptionDefaults.excludeTags, '@ts-ignore'],
  excludePrivate: true,
  excludeInternal: true,
  // Hides the members that classes inherit from emitters and from Error.
  excludeExternals: true,
  externalPattern: ['**/node_modules/**', '**/src/host/driver/emitter.ts'],
  disableSources: true,
  // Parts of types that programs never name.
  intentionallyNotExported: [
    'Site', // what kinds of merged values are made with
    ...['WithPlainBytes', 'WithoutBufferParameters'],
    ...['Call', 'LocalCall', 'Warn', 'storeState', 'Collection', 'ChangeLog', 'StoredTransaction', 'ErrorEmitter'],
    ...[
      'ReadableState',
      'WritableState',
      'WithoutState',
      'StateCalls',
      'Expiries',
      'PlainFunction',
      'PlainInput',
      'PlainParts',
      'PlainTest',
      'UnlessBuffer',
      'UnlessMethods',
      'AsStored',
      'Main',
      'BrowsePosition',
      'BrowseQuery',
    ],
    // The parts of the states and messages of machines.
    ...['BroadcastValue', 'BroadcastSeen', 'BroadcastMissing', 'Delivered', 'Lost', 'Resumed', 'BroadcastPeer'],
    ...['Gap', 'PeerState', 'Stopping', 'ProbingState', 'GossipItem', 'MemberUpdate'],
    ...['GroupEvent', 'SeenEvent', 'ForgottenEvents', 'Ping', 'Ack', 'Nack', 'PingRequest', 'Gossip', 'Sync'],
    ...['Answer', 'MemberChange', 'VoteLog', 'KnownMembership', 'PromiseState', 'PendingChange'],
    ...['Timers', 'UnstoredVotes', 'Promised', 'Accept', 'Truncated', 'ReadIndex', 'ReadIndexReply', 'Introduction'],
    ...['IntroductionReply', 'Acceptor', 'Acceptances', 'Chosen', 'Inquiry', 'InquiryReply'],
    ...['ItemsMessage', 'Recover', 'Registers', 'RegisterFailure', 'Recovery', 'Round', 'FastPath', 'OwnAnswer'],
    ...['UnstoredTurn', 'LogState', 'ConfigurationAt', 'UnstoredEntries', 'PendingTransfer', 'InstallState'],
    ...['HardState', 'Identity', 'Introduced', 'StoreView', 'Promotion', 'Office', 'FailoverMessage'],
    ...['FailoverCommand', 'FailoverOutput', 'ProposalOrder', 'AppendEntries', 'AppendEntriesReply'],
    ...['InstallSnapshot', 'InstallSnapshotReply', 'TimeoutNow', 'ServedStreams', 'ElectionMessage'],
    ...['Prepare', 'Voted', 'Begin', 'PromiseReply', 'Propose', 'AcceptedReply', 'Refused', 'End', 'Ended', 'Forget'],
    ...['Transaction', 'Roles', 'Accepted', 'Attempt', 'ReportedPhase', 'Phase'],
    ...['TwoPhaseCoordinatorEntry', 'TwoPhaseParticipantEntry'],
    ...['ThreePhaseCoordinatorEntry', 'ThreePhaseParticipantEntry'],
    ...['PendingRead', 'SentRound', 'AskedRead', 'Suspicion'],
  ],
  highlightLanguages: ['typescript', 'javascript', 'bash', 'json', 'yaml', 'ini', 'console', 'text', 'python', 'sql'],
  validation: { notExported: true, invalidLink: true, invalidPath: true, rewrittenLink: true, notDocumented: true },
  requiredToBeDocumented: [
    'Enum',
    'EnumMember',
    'Variable',
    'Function',
    'Class',
    'Interface',
    'TypeAlias',
    'Method',
    'Accessor',
  ],
  treatWarningsAsErrors: true,
};
