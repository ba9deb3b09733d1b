/**
 * Settings of flow control, which adapts the rate of writes to what the network carries (van Renesse et al. 2008,
 * section 4). Rates are writes a second to one node's own map. All nodes of a pool should use the same settings, since
 * two nodes share their rates within these limits.
 */
export interface FlowSettings {
  /** Initial rate. Default 10. */
  readonly startRate: number;
  /** Lowest rate: at least 0.001. Default 0.1. */
  readonly minRate: number;
  /** Highest rate: at most 1,000,000. Default 1,000. */
  readonly maxRate: number;
  /** Factor applied to the rate after `fullExchanges`: 0.01 … 0.99. Default 0.75. */
  readonly decrease: number;
  /** Amount added to the rate after `easyExchanges`: > 0. Default 0.1. */
  readonly increase: number;
  /** Successive exchanges with overflow before the rate falls: at least 1. Default 2. */
  readonly fullExchanges: number;
  /** Successive exchanges without overflow before the rate rises: at least 1. Default 2. */
  readonly easyExchanges: number;
}

export const flowDefaults: FlowSettings = {
  startRate: 10,
  minRate: 0.1,
  maxRate: 1000,
  decrease: 0.75,
  increase: 0.1,
  fullExchanges: 2,
  easyExchanges: 2,
};

/**
 * Rates are sent and stored as whole thousandths of a write a second, so that sharing between two nodes preserves their
 * sum exactly.
 */
export const rateUnit = 1000;
/** Highest rate in a message: writes a second. */
export const highestRate = 1_000_000;
const lowestRate = 0.001;

/** Settings with the defaults filled in. Throws RangeError with the setting's name. */
export function flowSettings(given: Partial<FlowSettings>): FlowSettings {
  const settings = { ...flowDefaults, ...given };
  const within = (name: keyof FlowSettings, low: number, high: number) => {
    const value: unknown = settings[name];
    if (typeof value !== "number" || !(value >= low && value <= high))
      throw new RangeError(`flow.${name} must be a number from ${low} to ${high}, received ${JSON.stringify(value)}`);
  };
  within("minRate", lowestRate, highestRate);
  within("maxRate", settings.minRate, highestRate);
  within("startRate", settings.minRate, settings.maxRate);
  within("decrease", 0.01, 0.99);
  within("increase", lowestRate, highestRate);
  within("fullExchanges", 1, 1000);
  within("easyExchanges", 1, 1000);
  return settings;
}
