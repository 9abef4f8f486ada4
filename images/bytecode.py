# Compiles the modules of an image that is mounted at a directory: those in sys.path, or all others.
# Images get new file times, so the compiled files have the hash of their source instead (PEP 552).
import os
import py_compile
import sys

image, part, time = sys.argv[1], sys.argv[2], int(sys.argv[3])
libraries = tuple(os.path.realpath(p) + "/" for p in sys.path if os.path.isabs(p))
os.umask(0o022)
for directory, below, files in os.walk(image):
    below.sort()
    place = directory[len(image):] + "/"
    if part == "libraries" and any(p.startswith(place) and p != place for p in libraries):
        os.utime(directory, (time, time))  # the layer repeats it, and must not have the time of the app
    if place.startswith(libraries) != (part == "libraries"):
        continue
    before = os.stat(directory)
    for name in sorted(files):
        source = os.path.join(directory, name)
        if not name.endswith(".py") or not os.path.isfile(source) or os.path.islink(source):
            continue
        try:
            compiled = py_compile.compile(source, dfile=place + name, doraise=True,
                                          invalidation_mode=py_compile.PycInvalidationMode.CHECKED_HASH)
        except py_compile.PyCompileError:
            continue  # packages have templates and examples that aren't valid Python
        for made in compiled, os.path.dirname(compiled):
            os.utime(made, (time, time))
        os.utime(directory, ns=(before.st_atime_ns, before.st_mtime_ns))
