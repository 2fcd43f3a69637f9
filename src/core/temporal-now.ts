/** The methods of `Temporal.Now` that read the clock. */
type TemporalClock = Omit<typeof Temporal.Now, 'timeZoneId' | symbol>;

/** Implements the clock of `Temporal.Now` on another clock, which returns milliseconds since the Unix epoch. */
export function createTemporalClock(wall: () => number): TemporalClock {
  const instant = (): Temporal.Instant => Temporal.Instant.fromEpochMilliseconds(Math.floor(wall()));
  const zoned = (zone: Temporal.TimeZoneLike = Temporal.Now.timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(zone);
  return {
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
}
