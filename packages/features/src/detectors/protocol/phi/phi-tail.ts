/**
 * Converts silence to phi = -log10(probability that the next heartbeat arrives even later). Phi 8 is a silence of 5.6
 * standard deviations above the mean in the normal model, but of 18.4 means in the exponential model. So a threshold is
 * only meaningful with its model.
 *
 * The normal tail is accurate to some 14 digits for any phi. Below two deviations it uses the series of erf, above them
 * a continued fraction of the tail divided by its leading factor. So there is no underflow where the tail itself would
 * underflow (phi 308).
 * Sources: Hayashibara et al., "The phi accrual failure detector", 2004; Abramowitz and Stegun 7.1.6 and 7.1.14.
 */

/**
 * The assumed distribution of heartbeat intervals. Phi 8 means a silence of 5.6 standard deviations above the mean in the normal
 * model, but of 18.4 means in the exponential model.
 */
export type PhiModel = "normal" | "exponential";

/** Phi of a silence, for heartbeat intervals with this mean and standard deviation. */
export function phiOfSilence(model: PhiModel, silentMs: number, meanMs: number, deviationMs: number): number {
  return model === "exponential" ? phiOfExponential(silentMs / meanMs) : phiOfNormal((silentMs - meanMs) / deviationMs);
}

/**
 * Phi of the normal model: 0.301 at 0, about z^2 / 4.6 for large z, never negative.
 * @param z standard deviations above the mean, any finite number
 */
export function phiOfNormal(z: number): number {
  const x = z / Math.SQRT2;
  // The tail is close to 1 here, and only log1p keeps the digits of its logarithm.
  if (x < 0) return -Math.log1p(-0.5 * Math.exp(lnErfc(-x))) / Math.LN10;
  return (Math.LN2 - lnErfc(x)) / Math.LN10;
}

/**
 * Phi of the exponential model.
 * @param ratio silence divided by the mean interval, at least 0
 */
export function phiOfExponential(ratio: number): number {
  return ratio / Math.LN10;
}

/**
 * Inverse of `phiOfNormal`: the smallest number of deviations that reaches `phi`, to 1e-12. -Infinity for 0 and below.
 */
export function deviationsForPhi(phi: number): number {
  if (phi <= 0) return Number.NEGATIVE_INFINITY;
  let low = -40;
  // Phi exceeds z^2 / (2 ln 10) for z above 0.
  let high = Math.sqrt(2 * Math.LN10 * phi) + 1;
  for (let i = 0; i < 200 && high - low > 1e-12 * Math.max(1, Math.abs(high)); i++) {
    const middle = (low + high) / 2;
    if (phiOfNormal(middle) >= phi) high = middle;
    else low = middle;
  }
  return high;
}

/** ln erfc(x) for x >= 0. */
function lnErfc(x: number): number {
  if (x < 2) return Math.log1p(-erf(x));
  return -x * x + Math.log(scaledErfc(x));
}

/** erf for 0 <= x < 2. The series has only positive terms there, so no digits cancel. */
function erf(x: number): number {
  let term = x;
  let sum = x;
  for (let n = 1; term > sum * 1e-17; n++) {
    term *= (2 * x * x) / (2 * n + 1);
    sum += term;
  }
  return (2 / Math.sqrt(Math.PI)) * Math.exp(-x * x) * sum;
}

/** e^(x^2) erfc(x) for x >= 2, as a continued fraction evaluated from its last term. */
function scaledErfc(x: number): number {
  let tail = x;
  for (let k = 120; k >= 1; k--) tail = x + k / 2 / tail;
  return 1 / (Math.sqrt(Math.PI) * tail);
}
