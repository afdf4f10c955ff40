/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts the text format to messages io.prometheus.client.MetricFamily, each after its length, so
 * that the writers of metrics need to know only one format.
 */
#include "base/metrics_protobuf.h"

#include <endian.h>
#include <math.h>

#include "base/encoding.h"
#include "base/metrics_native.h"

/* Numbers of Prometheus' metrics.proto. */
enum { FAMILY_NAME = 1, FAMILY_HELP, FAMILY_TYPE, FAMILY_METRIC };
enum family_type { TYPE_COUNTER, TYPE_GAUGE, TYPE_HISTOGRAM = 4 };
enum { SAMPLE_LABEL = 1, SAMPLE_GAUGE, SAMPLE_COUNTER, SAMPLE_HISTOGRAM = 7 };
enum { LABEL_NAME = 1, LABEL_VALUE };
enum { SCALAR_VALUE = 1 };
enum {
	HISTOGRAM_COUNT = 1,
	HISTOGRAM_SUM,
	HISTOGRAM_BUCKET,
	HISTOGRAM_SCHEMA = 5,
	HISTOGRAM_ZERO_THRESHOLD,
	HISTOGRAM_ZERO_COUNT,
	HISTOGRAM_SPAN = 12,
	HISTOGRAM_DELTA
};
enum { BUCKET_COUNT = 1, BUCKET_BOUND };
enum { SPAN_OFFSET = 1, SPAN_LENGTH };

#define ZERO_THRESHOLD 0x1p-128 /* The default of Prometheus' client library. */

struct converter {
	struct buf out;
	/* Unfinished messages, from the outermost to the innermost. */
	struct buf family, sample, value, part;
	enum family_type type;
	bool has_samples;
	uint64_t count; /* Of the current histogram. */
};

/* Like strsep, but returns "" at the end. */
static char *take_until(char **rest, const char *separators)
{
	char *word = *rest;

	*rest += strcspn(word, separators);
	if (**rest != '\0')
		*(*rest)++ = '\0';
	return word;
}

/* ---- negotiation ---- */

/* Returns the quality of a media range; 0 if it is neither of the two formats. */
static double rate_range(char *range, bool *ret_protobuf)
{
	bool text = false, protobuf = false, family = false, delimited = false;
	double quality = 1;

	while (*range != '\0') {
		const char *word = take_until(&range, "; \t");

		text |= strcasecmp(word, "text/plain") == 0;
		protobuf |= strcasecmp(word, "application/vnd.google.protobuf") == 0;
		family |= strcasecmp(word, "proto=io.prometheus.client.MetricFamily") == 0;
		delimited |= strcasecmp(word, "encoding=delimited") == 0;
		if (strncasecmp(word, "q=", 2) == 0)
			quality = strtod(word + 2, NULL);
	}
	*ret_protobuf = protobuf && family && delimited;
	return text || *ret_protobuf ? quality : 0;
}

bool metrics_prefers_protobuf(struct bytes accept)
{
	scoped_free char *copy = mem_text(accept);
	bool prefers = false, protobuf;
	double best = 0;

	for (char *rest = copy; *rest != '\0';) {
		const double quality = rate_range(take_until(&rest, ","), &protobuf);

		if (quality > best) {
			best = quality;
			prefers = protobuf;
		}
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): `copy` is freed with its scope. */
	return prefers;
}

/* ---- fields ---- */

static void put_unsigned(struct buf *out, unsigned field, uint64_t value)
{
	buf_add_varint(out, field << 3);
	buf_add_varint(out, value);
}

/* `value` is in two's complement. */
static void put_signed(struct buf *out, unsigned field, uint64_t value)
{
	put_unsigned(out, field, value << 1 ^ -(value >> 63));
}

static void put_double(struct buf *out, unsigned field, double value)
{
	uint64_t bits;

	memcpy(&bits, &value, sizeof(bits));
	bits = htole64(bits);
	buf_add_varint(out, field << 3 | 1);
	buf_add(out, &bits, sizeof(bits));
}

static void put_bytes(struct buf *out, unsigned field, struct bytes value)
{
	buf_add_varint(out, field << 3 | 2);
	buf_add_varint(out, value.len);
	buf_add(out, value.data, value.len);
}

static void move_message(struct buf *out, unsigned field, struct buf *message)
{
	put_bytes(out, field, buf_bytes(message));
	buf_reset(message);
}

/* ---- lines ---- */

/* Like take_until, and resolves escapes. */
static char *take_escaped(char **rest, char end)
{
	char *text = *rest, *from = text, *to = text;

	for (; *from != '\0' && *from != end; from++) {
		if (from[0] == '\\' && from[1] != '\0' && *++from == 'n')
			*from = '\n';
		*to++ = *from;
	}
	*rest = from + (*from != '\0');
	*to = '\0';
	return text;
}

/* Prometheus refuses a family without samples. */
static void end_family(struct converter *c)
{
	if (c->has_samples) {
		buf_add_varint(&c->out, c->family.len);
		buf_add(&c->out, c->family.data, c->family.len);
	}
	buf_reset(&c->family);
	c->has_samples = false;
}

static void convert_help(struct converter *c, char *line)
{
	const char *name = take_until(&line, " "), *help = take_escaped(&line, '\0');

	end_family(c);
	put_bytes(&c->family, FAMILY_NAME, BYTES_STR(name));
	put_bytes(&c->family, FAMILY_HELP, BYTES_STR(help));
}

static void convert_type(struct converter *c, char *line)
{
	take_until(&line, " ");
	if (strcmp(line, "histogram") == 0)
		c->type = TYPE_HISTOGRAM;
	else
		c->type = strcmp(line, "counter") == 0 ? TYPE_COUNTER : TYPE_GAUGE;
	put_unsigned(&c->family, FAMILY_TYPE, c->type);
}

static void put_span(struct converter *c, uint64_t offset, uint64_t length)
{
	if (length == 0)
		return;
	put_signed(&c->part, SPAN_OFFSET, offset);
	put_unsigned(&c->part, SPAN_LENGTH, length);
	move_message(&c->value, HISTOGRAM_SPAN, &c->part);
}

/* A span is a run of buckets after a gap. Each count is relative to the one before. */
static void convert_native(struct converter *c, char *line)
{
	uint64_t next = 0, offset = 0, length = 0, previous = 0;

	c->count = strtoull(take_until(&line, " "), NULL, 10);
	put_signed(&c->value, HISTOGRAM_SCHEMA, NATIVE_SCHEMA);
	put_double(&c->value, HISTOGRAM_ZERO_THRESHOLD, ZERO_THRESHOLD);
	put_unsigned(&c->value, HISTOGRAM_ZERO_COUNT, c->count);
	for (; *line != '\0'; length++) {
		const uint64_t index = (uint64_t)strtoll(take_until(&line, " "), NULL, 10);
		const uint64_t count = strtoull(take_until(&line, " "), NULL, 10);

		if (index != next) {
			put_span(c, offset, length);
			offset = index - next;
			length = 0;
		}
		put_signed(&c->value, HISTOGRAM_DELTA, count - previous);
		c->count += count;
		previous = count;
		next = index + 1;
	}
	put_span(c, offset, length);
	put_unsigned(&c->value, HISTOGRAM_COUNT, c->count);
}

/* Begins a sample with these labels. Returns the value of the last one, which is a bucket's bound. */
static const char *convert_labels(struct converter *c, char *labels)
{
	const char *value = "";

	buf_reset(&c->sample);
	while (*labels != '\0' && *labels != '}') {
		const char *name = take_until(&labels, "=");

		labels += *labels == '"';
		value = take_escaped(&labels, '"');
		labels += *labels == ',';
		put_bytes(&c->part, LABEL_NAME, BYTES_STR(name));
		put_bytes(&c->part, LABEL_VALUE, BYTES_STR(value));
		move_message(&c->sample, SAMPLE_LABEL, &c->part);
	}
	return value;
}

static void put_bucket(struct converter *c, double bound, uint64_t count)
{
	if (isinf(bound))
		return;
	/* Other threads may have counted on since the native buckets were read. */
	put_unsigned(&c->part, BUCKET_COUNT, min(count, c->count));
	put_double(&c->part, BUCKET_BOUND, bound);
	move_message(&c->value, HISTOGRAM_BUCKET, &c->part);
}

static void end_sample(struct converter *c, unsigned field)
{
	move_message(&c->sample, field, &c->value);
	move_message(&c->family, FAMILY_METRIC, &c->sample);
	c->has_samples = true;
}

static void convert_sample(struct converter *c, char *line)
{
	char *number = strrchr(line, ' ');
	const char *suffix, *bound;

	if (number == NULL)
		return;
	*number++ = '\0';
	suffix = strrchr(take_until(&line, "{"), '_') ?: "";
	bound = convert_labels(c, line);
	if (c->type != TYPE_HISTOGRAM) {
		put_double(&c->value, SCALAR_VALUE, strtod(number, NULL));
		end_sample(c, c->type == TYPE_COUNTER ? SAMPLE_COUNTER : SAMPLE_GAUGE);
	} else if (strcmp(suffix, "_bucket") == 0) {
		put_bucket(c, strtod(bound, NULL), strtoull(number, NULL, 10));
	} else if (strcmp(suffix, "_sum") == 0) {
		put_double(&c->value, HISTOGRAM_SUM, strtod(number, NULL));
		end_sample(c, SAMPLE_HISTOGRAM);
	}
}

static bool take_prefix(char **line, const char *prefix)
{
	if (strncmp(*line, prefix, strlen(prefix)) != 0)
		return false;
	*line += strlen(prefix);
	return true;
}

void metrics_to_protobuf(struct buf *text)
{
	struct converter c = { 0 };

	buf_add_byte(text, '\0');
	for (char *rest = (char *)text->data; *rest != '\0';) {
		char *line = take_until(&rest, "\n");

		if (take_prefix(&line, "# HELP "))
			convert_help(&c, line);
		else if (take_prefix(&line, "# TYPE "))
			convert_type(&c, line);
		else if (take_prefix(&line, NATIVE_COMMENT))
			convert_native(&c, line);
		else
			convert_sample(&c, line);
	}
	end_family(&c);
	buf_deinit(&c.family);
	buf_deinit(&c.sample);
	buf_deinit(&c.value);
	buf_deinit(&c.part);
	buf_deinit(text);
	*text = c.out;
}
