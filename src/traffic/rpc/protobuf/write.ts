import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { checkMessage } from './fit.js';
import { prepare, type MessageType } from './reflected.js';

/** Has `protobufjs` write a message. One without fields may be left out. @throws QuorateError with code `not-encodable` */
export function writeMessage(type: MessageType, given: unknown): Uint8Array {
  try {
    const value = given ?? (type.fieldsArray.length === 0 ? {} : given);
    checkMessage(prepare(type), value);
    return type.encode(type.fromObject(value as object)).finish();
  } catch (cause) {
    if (isQuorateError(cause)) throw cause;
    const message = `the value does not match its Protobuf type: ${(cause as Error).message}`;
    throw new QuorateError('not-encodable', message, { cause });
  }
}
