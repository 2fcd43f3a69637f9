import { ScalarType, type DescField, type DescMessage, type JsonValue } from '@bufbuild/protobuf';

/** Generates random ProtoJSON messages from their descriptors. */
export class RandomJson {
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  message(type: DescMessage, depth = 0): JsonValue {
    if (type.typeName.startsWith('google.protobuf.')) return this.#wellKnown(type);
    const isRequired = ({ presence }: DescField): boolean => presence.valueOf() === 3;
    const fields = type.members
      .map((member) => (member.kind === 'oneof' ? this.#pick(member.fields) : member))
      .filter((field) => isRequired(field) || this.#random() < [0.4, 0.3, 0.1, 0][depth]!);
    return Object.fromEntries(
      fields.map((field) => [this.#pick([field.name, field.jsonName]), this.#field(field, depth)]),
    );
  }

  #field(field: DescField, depth: number): JsonValue {
    if (field.fieldKind === 'list') return this.#few(() => this.#value(field, depth));
    if (field.fieldKind !== 'map') return this.#value(field, depth);
    return Object.fromEntries(this.#few(() => [String(this.#scalar(field.mapKey)), this.#value(field, depth)]));
  }

  #value(field: DescField, depth: number): JsonValue {
    if (field.message !== undefined) return this.message(field.message, depth + 1);
    if (field.enum === undefined) return this.#scalar(field.scalar);
    if (field.enum.name === 'NullValue') return null;
    const { name, number } = this.#pick(field.enum.values);
    return this.#pick([name, number, field.enum.open ? 77 : name]);
  }

  #scalar(type: ScalarType): string | number | boolean {
    const name = ScalarType[type];
    if (name === 'BOOL') return this.#random() < 0.5;
    if (name === 'STRING') return this.#few(() => this.#pick(['a', 'é', '😀', '"', '\0', '\ufeff'])).join('');
    if (name === 'BYTES')
      return Buffer.from(this.#few(() => this.#pick([0, 251, 255]))).toString(this.#pick(['base64', 'base64url']));
    if (name === 'FLOAT' || name === 'DOUBLE') {
      const number = (this.#random() - 0.5) * 10 ** this.#pick([-30, 0, 9, 30]);
      return this.#pick([0, 'NaN', 'Infinity', '-Infinity', '1.5', name === 'FLOAT' ? Math.fround(number) : number]);
    }
    const bits = Number(name.slice(-2));
    const any = (BigInt(Math.floor(this.#random() * 2 ** 32)) << 32n) | BigInt(Math.floor(this.#random() * 2 ** 32));
    const edge = this.#pick([0n, -1n, 1n << BigInt(bits - 1), any, any >> 40n]);
    const integer = /^[UF]/.test(name) ? BigInt.asUintN(bits, edge) : BigInt.asIntN(bits, edge);
    return Number.isSafeInteger(Number(integer)) && this.#random() < 0.5 ? Number(integer) : String(integer);
  }

  #wellKnown({ name, fields }: DescMessage): JsonValue {
    const fraction = this.#pick(['', '.5', '.000001', '.123456789']);
    const time = new Date((this.#random() * 3.1e11 - 6e10) * 1000).toISOString().slice(0, 19);
    const list = [null, -1.5, 'a', true, { a: [{}] }, []];
    const made: Record<string, JsonValue> = {
      Any: this.#pick<JsonValue>([
        {},
        { '@type': 'type.googleapis.com/shop.Item', count: '-5' },
        { '@type': 'type.googleapis.com/google.protobuf.Duration', value: '3s' },
      ]),
      Duration: `${this.#pick(['0', '-1', '315575999999'])}${fraction}s`,
      Empty: {},
      FieldMask: this.#few(() => this.#pick(['a', 'userId', 'user.displayName'])).join(','),
      ListValue: this.#few(() => this.#pick(list)),
      Struct: { a: this.#pick(list) },
      Timestamp: time + fraction + this.#pick(['Z', '+05:30', '-08:00']),
      Value: this.#pick(list),
    };
    return name in made ? made[name]! : this.#scalar(fields[0]!.scalar!);
  }

  #pick<const T>(all: readonly T[]): T {
    return all[Math.floor(this.#random() * all.length)]!;
  }

  #few<T>(make: () => T): T[] {
    return Array.from({ length: Math.floor(this.#random() * 3) }, make);
  }
}
