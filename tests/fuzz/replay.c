/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main() of fuzz drivers in builds without libFuzzer: runs the driver on each file given as
 * argument, so that any compiler can replay the corpus and earlier findings. With libFuzzer
 * (TRIPOD_FUZZER) this file is empty, because the library has its own main().
 */
#include "tests/fuzz/fuzz.h"

/* Else arenas have no red zones, and _FORTIFY_SOURCE hides calls of memcpy from AddressSanitizer. */
#if defined(TRIPOD_FUZZER) && !defined(TRIPOD_SANITIZE_ADDRESS)
#error "libFuzzer needs configure --enable-sanitize: remove build/fuzz"
#endif

#ifndef TRIPOD_FUZZER
#include <stdio.h>

#include "base/mem.h"

int main(int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		FILE *f = fopen(argv[i], "rb");
		scoped_buf input = { 0 };
		scoped_free uint8_t *exact = NULL;
		size_t n;

		if (f == NULL) {
			fprintf(stderr, "cannot open '%s'\n", argv[i]);
			return 1;
		}
		while ((n = fread(buf_reserve(&input, 65536), 1, 65536, f)) > 0)
			input.len += n;
		fclose(f);
		fprintf(stderr, "input %s\n", argv[i]);
		/* The spare capacity of the buffer would hide a read past the end. */
		exact = memcpy(mem_alloc(input.len), input.data, input.len);
		LLVMFuzzerTestOneInput(exact, input.len);
	}
	/* Output parsed by ./runtests. */
	printf("%s corpus_of_%d_files\n", argc > 1 ? "PASS" : "FAIL", argc - 1);
	return argc > 1 ? 0 : 1;
}
#endif
