/** An operator's request to a group: skip or retry a stuck record, or replay dead letters. Repeated delivery is harmless. */
export type GroupRequest =
  | {
      readonly type: 'skip';
      readonly partition: number;
      readonly offset: number;
      readonly since: number;
      /**
       * If set, only the backoff is skipped, provided that the group's status still shows this number of attempts.
       * `since` is then -1, so that a consumer that does not know this field ignores the request.
       */
      readonly retryAtAttempts?: number;
    }
  | {
      readonly type: 'replay-dead';
      readonly id: string;
      /** The id of the dead-letter stream, to which both offsets refer. */
      readonly deadLetterStreamId: string;
      /** The replay ends before this offset. */
      readonly untilOffset: number;
      /** If set, only the letter at this offset is handled. The others stay dead. */
      readonly onlyOffset: number | undefined;
    };
