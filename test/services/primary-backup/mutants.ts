import type { Mutant } from '../../support/mutants.ts';

/** One mutant: the source file, a description of the bug, the code to find and its replacement. */
type Row = readonly [file: string, name: string, find: string, replace: string];

function foundBy(suite: string, rows: readonly Row[]): Mutant[] {
  return rows.map(([file, name, find, replace]) => {
    return {
      name,
      suite: `test/services/primary-backup/${suite}.test.ts`,
      file: `services/primary-backup/${file}.ts`,
      find,
      replace,
    };
  });
}

/** Bugs to plant in the primary-backup state machine, for mutation testing. */
export const primaryBackupMutants: readonly Mutant[] = [
  ...foundBy('in-sync', [
    [
      'in-sync',
      'waits only for the old set while the record changes',
      'and(quorumOfRecord(record), quorumOfRecord(next))',
      'quorumOfRecord(record)',
    ],
    [
      'in-sync',
      'waits only for the new set while the record changes',
      'and(quorumOfRecord(record), quorumOfRecord(next))',
      'quorumOfRecord(next)',
    ],
    [
      'in-sync',
      'commits with one copy fewer than the record says',
      'choose(record.copies,',
      'choose(Math.max(1, record.copies - 1),',
    ],
    [
      'in-sync',
      'abandons a write that may still take effect',
      'primary.isUnsure || primary.repairRound > 0 ||',
      'primary.repairRound > 0 ||',
    ],
    ['in-sync', 'chooses another record while one is being written', ' || state.store.request?.isWrite === true', ''],
    [
      'in-sync',
      'waits for a set that it cannot write',
      'state.store.hasFailed ? primary.record : desiredRecord(member, primary)',
      'desiredRecord(member, primary)',
    ],
    [
      'in-sync',
      'publishes a backup that lacks committed entries',
      'Math.max(state.commitIndex, state.termStartIndex)',
      'state.termStartIndex',
    ],
    [
      'in-sync',
      'publishes a set that lacks entries of earlier epochs',
      'Math.max(state.commitIndex, state.termStartIndex)',
      'state.commitIndex',
    ],
    ['in-sync', 'treats any responding backup as caught up', 'matchIndex < lag.index || ', ''],
    ['in-sync', 'keeps a silent backup while nothing is written', ' || heardAt < lag.since', ''],
    ['in-sync', 'counts its own pause as lag', 'lag.since + pausedMs', 'lag.since'],
    ['in-sync', 'adds a backup that has left', 'now < lag.goneUntil || ', ''],
    ['in-sync', 'adds a backup that is far behind', 'keepsUp && isClose', 'keepsUp'],
    [
      'in-sync',
      'removes lagging backups although any k acknowledgements suffice',
      'keepsUp || usesAckCount(options)',
      'keepsUp',
    ],
    ['in-sync', 'goes below minInSync', '...(isEnough && { inSync, copies })', 'inSync, copies'],
    ['in-sync', 'asks for more copies than voters are left', 'record.copies, backups.length + 1)', 'record.copies)'],
    ['in-sync', 'drops the last backup of a primary that is being removed', 'isVoter(member) || copies > 1', 'true'],
    ['in-sync', 'removes a primary without a successor', 'stays(selfId) || record.copies > 1', 'true'],
    ['in-sync', 'removes a voter that the record names', 'id === selfId || stays(id)', 'true'],
    ['in-sync', 'removes a voter that the next record may name', 'next === null && record.inSync', 'record.inSync'],
    ['in-sync', 'ends an epoch one entry late', 'later.index - 1', 'later.index'],
    ['in-sync', 'keeps the oldest epoch ends instead of the newest', 'all.slice(-MAX_ENDS)', 'all.slice(0, MAX_ENDS)'],
    [
      'in-sync',
      'stays primary after reading the record of a successor',
      '    if (!isOwn) return becomeFollower(member, record.epoch, null);\n',
      '',
    ],
    ['in-sync', 'repairs the store without asking its backups', '  primary.repairRound = state.round + 1;\n', ''],
    ['rules', 'treats a read of the old revision as the outcome of a write', ' && answer.revision !== revision', ''],
    ['rules', 'treats a conflict as a failed write', "answer.outcome !== 'failed'", "answer.outcome === 'unknown'"],
    [
      'rules',
      'accepts the response to an earlier request',
      'command.id === state.store.request?.id',
      'state.store.request !== null',
    ],
    [
      'rules',
      'waits for a backup that announced its departure',
      '      if (primary !== null) markGone(member, primary, from);\n',
      '',
    ],
    ['promotion', 'bootstraps an existing cluster again', "currentTerm > 1 ? 'noRecord' : null", 'null'],
    ['promotion', 'takes its epoch from the store alone', 'Math.max(before.epoch, seen) + 1', 'before.epoch + 1'],
  ]),
  ...foundBy('promotion', [
    [
      'promotion',
      'promotes a member that is not in sync',
      "  if (!inSync.includes(options.id)) return 'notInSync';\n",
      '',
    ],
    ['promotion', 'promotes an old copy', 'lastTerm(log) >= start.term', 'lastTerm(log) >= 0'],
    [
      'promotion',
      'promotes a server that is not a voter',
      "  if (!isEligible(member)) return endPromotion(member, 'notVoter');\n",
      '',
    ],
    [
      'promotion',
      'treats a handover as a forced promotion',
      "if (cause === 'force') return claimEpoch",
      "if (cause === 'force' || cause === 'handover') return claimEpoch",
    ],
    [
      'promotion',
      'fails over automatically in manual mode',
      "  if (cause === 'timeout' && needsManualFailover) return endPromotion(member, 'primaryAlive');\n",
      '',
    ],
    [
      'promotion',
      'takes over though another backup hears the primary',
      '? message.hearsPrimary :',
      '? message.isPrimary :',
    ],
    ['promotion', 'answers a poll without a journal', '  if (!mayVote(member)) return;\n', ''],
    [
      'promotion',
      'bootstraps a cluster although another member has a longer log',
      "  if (isBehind && state.store.record === null) return endPromotion(member, 'noRecord');\n",
      '',
    ],
    ['promotion', 'fences one member too few', 'inSync.length - copies + 1', 'Math.max(1, inSync.length - copies)'],
    [
      'promotion',
      'takes its epoch from its journal alone',
      'Math.max(before.epoch, seen) + 1',
      'state.currentTerm + 1',
    ],
    ['promotion', 'claims an epoch with a disk that hangs', 'cannotLeadNow(member) || !Number', '!Number'],
    ['promotion', 'keeps the epoch ends of another history after a forced promotion', 'ends: earlierEnds', 'ends'],
    ['promotion', 'leads in an epoch that is over', ' || record.epoch <= state.currentTerm', ''],
    ['promotion', 'accepts the fence of an earlier epoch', 'message.term === state.currentTerm && mayVote', 'mayVote'],
    ['promotion', 'accepts a fence without a journal', 'mayVote(member) && isUpToDate', 'isUpToDate'],
    [
      'promotion',
      'accepts the fence of a shorter log',
      'mayVote(member) && isUpToDate(member, message)',
      'mayVote(member)',
    ],
    ['promotion', 'counts the answer to an earlier fence', ' || term !== state.currentTerm', ''],
    [
      'promotion',
      'leads before enough members are fenced',
      "  if (result !== 'won') return;\n",
      "  if (result === 'lost') return;\n",
    ],
    [
      'rules',
      'takes over although the primary is reachable again',
      "promotion.cause === 'timeout' && leader !== null",
      'false',
    ],
    ['rules', 'stays a candidate in an epoch that is over', "? role !== 'candidate' :", '? false :'],
  ]),
  ...foundBy('old-data.system', [
    ['promotion', 'leads without an entry that another member has committed', 'reported !== undefined &&', 'false &&'],
    ['record', 'overlooks an older record of the same epoch', '(a.changes ?? 0) < (b.changes ?? 0)', 'false'],
  ]),
  ...foundBy('asynchronous', [
    ['asynchronous', 'applies on top of lost entries', '  if (state.mustRewind) return 0;\n', ''],
    [
      'asynchronous',
      'acknowledges entries that are not on its disk',
      'state.acknowledged.index = state.storedIndex',
      'state.acknowledged.index = state.log.lastIndex',
    ],
    ['asynchronous', 'acknowledges before its epoch has committed', ' || state.commitIndex < state.termStartIndex', ''],
    ['asynchronous', 'applies ahead as a backup', " || state.role !== 'leader'", ''],
    ['asynchronous', 'stores a snapshot with lost entries', 'void (state.snapshotTaken = 0)', 'undefined'],
    [
      'asynchronous',
      'reports a loss that is not final',
      'termAt(state.log, state.commitIndex)!',
      'lastTerm(state.log)',
    ],
    ['asynchronous', 'forgets in a restart that it was the primary', 'votedFor === id', 'false'],
    ['asynchronous', 'considers itself a former primary after any restart', 'votedFor === id && ', ''],
    ['rules', 'forgets a loss in a second crash', '  beforeHardState: saveAcknowledged,\n', ''],
    [
      'asynchronous',
      'does not wait for the record to say where its epoch ended',
      '  if (end === undefined && !knowsEpochEnds(state)) return;\n',
      '',
    ],
    ['asynchronous', 'reports an empty range', 'end >= index', 'end > index'],
    [
      'asynchronous',
      'continues with a state that has lost entries',
      'state.applying > end && state.log.snapshotIndex <= end',
      'false',
    ],
    [
      'asynchronous',
      'drops the end of an epoch that the record lacks',
      'term <= Math.max(log.snapshotTerm, store.record?.start.term ?? 0)',
      'true',
    ],
    ['promotion', 'is promoted with a state that has lost entries', 'member.state.mustRewind || ', ''],
    [
      'promotion',
      'takes over although another backup has a longer log',
      "isBehind && promotion.cause === 'timeout'",
      "false && promotion.cause === 'timeout'",
    ],
    ['promotion', 'waits forever for a backup with a longer log', ' && !state.hasDeferred', ''],
  ]),
  ...foundBy('clone', [
    ['clone-check', 'a clone takes over while the original restarts', 'this.refusal !== null', 'false'],
    ['clone-check', 'members that moved mistake each other for the original', 'isMarked(previous) ?', 'false ?'],
  ]),
  ...foundBy('parse', [
    ['record', 'reads a record that names a member twice', 'new Set(inSync).size === inSync.length && ', ''],
    ['record', 'reads a record that asks for no copy', 'copies >= 1 && ', ''],
    [
      'record',
      'reads a record of another format',
      ' || (value as { readonly format?: unknown }).format !== FORMAT',
      '',
    ],
  ]),
];
